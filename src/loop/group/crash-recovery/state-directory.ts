import { createHash, randomBytes } from 'node:crypto'
import * as fs from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'
import { platform } from 'node:os'
import { join } from 'node:path'
import { timers } from '../../../support/timing'
import { codeOf, openFolder, userId } from './state-folder'
import { decodeStateFile, encodeStateFile, NewerFormatError } from './state-format'

/** A running member touches its files at this interval. A starting member deletes files that are `staleMs` old. */
const renewMs = 60_000
const staleMs = 10 * renewMs
/** How many files a starting member checks for their age. It adds only two files, so stale files cannot pile up. */
const sampleSize = 16
/** With more state files than this, reading the kernel's list of sockets costs less than connecting to each. */
export const maxProbes = 16
/** The longest path of a Unix socket on macOS; Linux allows four bytes more. Node silently truncates a longer path. */
const maxSocketPathBytes = 103
/**
 * A file's name is SCOPE-RANDOM.KIND. The kind is `sock` for a socket, `note` for a state file, `new` for a file that
 * is not ready yet, or the hash of a label for a state file that has been labelled.
 */
const fileName = /^[0-9a-f]{12}-[0-9a-f]{8}\.(sock|note|new|[0-9a-f]{12})$/

/** The state file of a process that is gone. */
export interface DeadStateFile {
  /** What the process last passed to `keep`. It was read from a file, so it may be anything. */
  readonly content: unknown
  /** Whether any process has called `setLabel`. `hasLabel` says whether it passed a particular label. */
  readonly isLabelled: boolean
  /** When `setLabel` was called, by `Date.now()`. Meaningless for a file without a label. */
  readonly labelledAt: number
  hasLabel(label: string): boolean
  setLabel(label: string): Promise<void>
  /** Deletes the file. If several processes try that, the result is true in only one of them. */
  take(): Promise<boolean>
}

/** The socket on which a process listens while it has a state file. `base` is the path of both, without `.KIND`. */
interface Listener {
  readonly server: Server
  readonly base: string
  readonly inode: string
}

/**
 * Keeps a state file for this process, and finds the state files of dead processes. Beside each state file is a Unix
 * socket on which its process listens. A refused connection proves that the process is gone, because the kernel accepts
 * connections even for a process that is frozen or blocked, and from any container that sees the socket. No method
 * rejects: errors go to `onError`.
 */
export class StateDirectory {
  private listener: Listener | undefined
  private content: unknown
  /** Changes of this process' own files run one after the other. */
  private queue = Promise.resolve()
  private isSaveQueued = false
  private isClosed = false
  private renewal: NodeJS.Timeout | undefined

  /** @param subject what the state files are about, such as a group id. Files of other subjects are ignored. */
  constructor(
    private readonly parent: string,
    private readonly subject: string,
    private readonly onError: (error: unknown) => void,
  ) {}

  /** Replaces this process' state file with `content`, as JSON. Callers need not wait for the write. */
  keep(content: unknown): Promise<void> {
    this.content = content
    if (this.isClosed || this.isSaveQueued) return this.queue
    this.renewal ??= timers.setInterval(() => this.keep(this.content), renewMs).unref()
    this.isSaveQueued = true
    return this.enqueue(() => {
      this.isSaveQueued = false
      return this.save()
    })
  }

  /** Deletes this process' state file and socket. Later calls of `keep` do nothing. */
  close(): Promise<void> {
    this.isClosed = true
    timers.clearInterval(this.renewal)
    return this.enqueue(async () => {
      if (!this.listener) return
      const { base, server } = this.listener
      // Delete the socket's file before closing the socket. Otherwise the file would refuse connections for a moment,
      // and another process would conclude that this process is dead.
      await remove(`${base}.sock`)
      server.close()
      this.listener = undefined
      await Promise.all([remove(`${base}.note`), remove(`${base}.new`)])
    })
  }

  /** Returns this subject's state files whose process is certainly gone. Also deletes stale files of any subject. */
  async findDead(): Promise<DeadStateFile[]> {
    try {
      const { folder, scope } = await this.open()
      const names = (await fs.readdir(folder)).filter(name => fileName.test(name))
      await Promise.allSettled(sampleOf(names).map(name => removeIfStale(join(folder, name))))
      const stateFiles = names.filter(name => name.startsWith(scope) && !/\.(sock|new)$/.test(name))
      const living = stateFiles.length > maxProbes ? await listedSockets() : undefined
      const read = async ([base, kind]: string[]) => (living?.has(base!) ? [] : readIfDead(join(folder, base!), kind!))
      // Skip a file that cannot be read: another process may have renamed or deleted it, or it may be incomplete.
      const skip = (error: unknown) => {
        if (error instanceof NewerFormatError) this.onError(error)
        return []
      }
      return (await Promise.all(stateFiles.map(name => read(name.split('.')).catch(skip)))).flat()
    } catch (error) {
      this.onError(error)
      return []
    }
  }

  private enqueue(change: () => Promise<void>): Promise<void> {
    this.queue = this.queue.then(change).catch(this.onError)
    return this.queue
  }

  private async save(): Promise<void> {
    if (this.listener && !(await renew(`${this.listener.base}.sock`))) {
      // A cleaner of temporary files has deleted the socket.
      await remove(`${this.listener.base}.note`)
      this.listener.server.close()
      this.listener = undefined
    }
    if (!this.listener) {
      const { folder, scope } = await this.open()
      this.listener = await listen(join(folder, `${scope}-${randomBytes(4).toString('hex')}`))
    }
    const { base, inode } = this.listener
    const text = encodeStateFile({ inode, pid: process.pid, content: this.content })
    await remove(`${base}.new`)
    await fs.writeFile(`${base}.new`, text, { flag: 'wx', mode: 0o600 })
    await fs.rename(`${base}.new`, `${base}.note`)
  }

  /** Opens the folder. `scope` is the prefix of the file names for this subject and `place` (see `openFolder`). */
  private async open(): Promise<{ folder: string; scope: string }> {
    const { folder, place } = await openFolder(this.parent)
    return { folder, scope: digest(JSON.stringify([this.subject, ...place])) }
  }
}

/**
 * Listens on `base`.sock. The socket is bound under another name and then renamed, for two reasons:
 * - Between bind and listen a socket refuses connections, which would make this process look dead.
 * - Node deletes the file to which a socket was bound when a worker thread ends or the event loop runs empty.
 */
async function listen(base: string): Promise<Listener> {
  if (Buffer.byteLength(`${base}.sock`) > maxSocketPathBytes)
    throw new Error(`${base}.sock is too long for a socket, whose path can have ${maxSocketPathBytes} bytes`)
  const server = createServer(socket => socket.destroy()).unref()
  try {
    // Without `exclusive`, the socket of a `node:cluster` worker would belong to the primary.
    await new Promise<void>((resolve, reject) =>
      server.on('error', reject).listen({ path: `${base}.new`, exclusive: true }, resolve),
    )
    const inode = await inodeOf(`${base}.new`)
    await fs.rename(`${base}.new`, `${base}.sock`)
    return { server, base, inode }
  } catch (error) {
    server.close()
    throw error
  }
}

async function readIfDead(base: string, kind: string): Promise<DeadStateFile[]> {
  const [path, socket] = [`${base}.${kind}`, `${base}.sock`]
  if (!(await isRefused(socket)) || (await removeIfStale(path))) return []
  const { inode, pid, content } = decodeStateFile(await readOwnFile(path))
  // A copy of a socket's file refuses connections even if the process is alive. The inode tells a copy from the
  // original.
  if (inode !== (await inodeOf(socket))) return []
  // If a live socket's backlog is full, Linux fails the connection with EAGAIN, but macOS and BSD refuse it. So on
  // those systems the process counts as dead only if its process id is unused too.
  if (platform() !== 'linux' && !isUnused(pid)) return []
  const file: DeadStateFile = {
    content,
    isLabelled: kind !== 'note',
    labelledAt: (await fs.lstat(path)).mtimeMs,
    hasLabel: label => kind === digest(label),
    async setLabel(label) {
      await renew(path).catch(() => {})
      await succeeds(fs.rename(path, `${base}.${digest(label)}`))
    },
    async take() {
      const isFirst = await succeeds(fs.unlink(path))
      if (isFirst) await Promise.all([socket, `${base}.new`].map(leftover => succeeds(fs.unlink(leftover))))
      return isFirst
    },
  }
  return [file]
}

/** Reads a file that must belong to this user. Follows no symbolic link, and does not block if the file is a pipe. */
async function readOwnFile(path: string): Promise<string> {
  const file = await fs.open(path, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK)
  try {
    if ((await file.stat()).uid !== userId()) throw new Error(`${path} belongs to another user`)
    return await file.readFile('utf8')
  } finally {
    await file.close()
  }
}

/**
 * The SCOPE-RANDOM names of the open sockets that Linux lists, by the path to which they were bound. A socket that is
 * missing may still be open, in another network namespace.
 */
async function listedSockets(): Promise<Set<string>> {
  const list = await fs.readFile('/proc/net/unix', 'utf8').catch(() => '')
  return new Set(list.match(/[0-9a-f]{12}-[0-9a-f]{8}(?=\.new$)/gm))
}

const isRefused = (path: string): Promise<boolean> =>
  new Promise(resolve => {
    const socket = connect({ path }, () => {
      socket.destroy()
      resolve(false)
    })
    socket.on('error', error => resolve(codeOf(error) === 'ECONNREFUSED'))
  })

function isUnused(pid: number): boolean {
  try {
    // Signal 0 sends nothing, and only checks whether the process exists.
    return !process.kill(pid, 0)
  } catch (error) {
    return codeOf(error) === 'ESRCH'
  }
}

function sampleOf(names: readonly string[]): readonly string[] {
  if (names.length <= sampleSize) return names
  const first = Math.floor(Math.random() * names.length)
  return [...names, ...names].slice(first, first + sampleSize)
}

/**
 * Deletes a file that is older than `staleMs`. That is safe for the files of any process: a missing file never makes a
 * process count as dead, and a process that is alive creates its files again.
 */
async function removeIfStale(path: string): Promise<boolean> {
  const isStale = Date.now() - (await fs.lstat(path)).mtimeMs > staleMs
  if (isStale) await remove(path)
  return isStale
}

/** Resolves with false if the file does not exist. */
const ifExists = (change: Promise<void>): Promise<boolean> =>
  change.then(
    () => true,
    error => (codeOf(error) === 'ENOENT' ? false : Promise.reject(error)),
  )
const remove = (path: string) => ifExists(fs.unlink(path))
const renew = (path: string) => ifExists(fs.lutimes(path, Date.now() / 1000, Date.now() / 1000))
const succeeds = (change: Promise<void>) => ifExists(change).catch(() => false)

const inodeOf = async (path: string) => String((await fs.lstat(path, { bigint: true })).ino)
const digest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 12)
