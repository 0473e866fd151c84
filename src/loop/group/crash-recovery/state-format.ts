/**
 * The format of a state file, including its `content`. A file without `formatVersion` has format 1.
 *
 * Every release ignores fields that it does not know, so a new field needs no new format. Raise the number only if an
 * older release would misread the file: after a rollback, that release then does without the quick restart.
 */
export const formatVersion = 1

export interface StateFile {
  /** The inode of the socket beside the file. */
  readonly inode: string
  readonly pid: number
  readonly content: unknown
}

/** Thrown for the state file of a later release. */
export class NewerFormatError extends Error {
  constructor(readonly formatVersion: number) {
    super(`a state file has the newer format ${formatVersion}`)
  }
}

export const encodeStateFile = (file: StateFile): string => JSON.stringify({ formatVersion, ...file })

export function decodeStateFile(text: string): StateFile {
  const { formatVersion: found = 1, ...file } = JSON.parse(text)
  if (found > formatVersion) throw new NewerFormatError(found)
  return file
}
