// Creates the folder for this user's state files inside `stateDirectory`, and checks that its files can be trusted.

import * as fs from 'node:fs/promises'
import { hostname, platform } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { isAllGranted } from '../../../support/permissions'

/** A problem that another `stateDirectory` would not solve. */
class NotPermitted extends Error {
  constructor(
    message: string,
    readonly remedy: string,
  ) {
    super(message)
  }
}

/** What the user can do about an error with the state files, as a sentence without its full stop. */
export function remedyFor(error: unknown): string {
  if (error instanceof NotPermitted) return error.remedy
  if (codeOf(error) === 'ERR_ACCESS_DENIED') return 'Allow the process to read and write there, and to read / and /proc'
  return 'Choose another directory'
}

/**
 * Creates this user's folder in `parent`, and checks that no other user can write to the folder or replace it. With a
 * forged state file or socket, another user could get any member removed from the group. Rejects if the folder cannot
 * be used.
 *
 * @returns the folder's path without symbolic links, and its `place` (see `placeOf`).
 */
export async function openFolder(parent: string): Promise<{ folder: string; place: unknown[] }> {
  if (!isAllGranted()) throw new NotPermitted('Deno would ask for permissions', 'Run Deno with --allow-all')
  const realParent = await realDirectory(resolve(parent))
  await checkAncestors(realParent)
  const folder = join(realParent, `kafkajs-sticky-${userId()}`)
  await makeDirectory(folder)
  const stats = await fs.lstat(folder)
  if (!stats.isDirectory() || stats.uid !== userId() || (stats.mode & 0o077) !== 0)
    throw new Error(`${folder} must be a directory of this user with mode 0700, and no link`)
  return { folder, place: await placeOf(stats.dev) }
}

/**
 * Resolves the symbolic links in `path`, and creates the directories that are missing. Node's recursive `mkdir` is not
 * used, because it loops for ever if a directory exists but creating an entry in it fails with ENOENT. That happens in
 * a mount whose source was deleted.
 */
async function realDirectory(path: string): Promise<string> {
  try {
    return await fs.realpath(path)
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || path === dirname(path)) throw error
  }
  const created = join(await realDirectory(dirname(path)), basename(path))
  await makeDirectory(created)
  return fs.realpath(created)
}

const makeDirectory = (path: string) =>
  fs.mkdir(path, 0o700).catch(error => codeOf(error) === 'EEXIST' || Promise.reject(error))

/** Checks each directory from the root down to `path`: only this user and root may rename this user's entries. */
async function checkAncestors(path: string): Promise<void> {
  if (path !== dirname(path)) await checkAncestors(dirname(path))
  const stats = await fs.lstat(path)
  if (!stats.isDirectory()) throw new Error(`${path} is no directory`)
  const { uid, mode } = stats
  const isShared = (mode & 0o022) !== 0 && (mode & 0o1000) === 0
  if (!isShared && (uid === 0 || uid === userId())) return
  const why = isShared ? 'they may write to it, and it lacks the sticky bit' : `it belongs to user ${uid}`
  throw new Error(`other users can rename what is in ${path}: ${why}`)
}

/**
 * Returns values that identify this kernel and this mount. A refused connection proves that a process is dead only if
 * the process had the same values. The socket of a live process also refuses connections that come from another kernel,
 * or through a second mount of a network or overlay file system, which has another device number.
 */
async function placeOf(device: number): Promise<unknown[]> {
  if (platform() !== 'linux') return [hostname(), device]
  return [await readProc('/proc/sys/kernel/random/boot_id'), hostname(), (await containerRootOn(device)) ?? device]
}

/**
 * Identifies a container's root file system, or returns null if `device` is not such a root. The root is an overlay
 * that gets a new device number at each start of the container. So it is identified by its upper directory, in which
 * the overlay stores its files, and which no two overlays may share. The root's creation time is included, because
 * another directory can have the same path in another mount namespace.
 */
async function containerRootOn(device: number): Promise<unknown[] | null> {
  const root = await fs.lstat('/')
  if (root.dev !== device) return null
  const upper = /^(?:\S+ ){4}\/ .* - overlay .*\bupperdir=([^,\n]+)/m.exec(await readProc('/proc/self/mountinfo'))
  return upper && [upper[1], root.birthtimeMs]
}

const readProc = (path: string): Promise<string> =>
  fs.readFile(path, 'utf8').catch(error => {
    throw new NotPermitted(`${path} cannot be read: ${codeOf(error)}`, 'Let the process read /proc')
  })

export const codeOf = (error: unknown) => (error as NodeJS.ErrnoException).code
export const userId = () => process.geteuid?.() ?? -1
