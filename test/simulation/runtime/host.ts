// The hosts of the simulated processes: their files and Unix sockets, as Linux has them.
import { EventEmitter } from 'node:events'
import { constants } from 'node:fs'
import Module from 'node:module'
import { basename, dirname } from 'node:path'
import { type Process, runningProcess, sleep } from './clock'

/** How many connections the socket of a frozen process takes. Linux takes 511; with fewer, a scenario can fill it. */
const backlog = 2

interface File {
  ino: number
  mtimeMs: number
  text?: string
  listener?: Listener
}

/** A file system. Several hosts can mount the same. */
export class Volume {
  readonly files = new Map<string, File>()
  inodes = 0
  /** Until when, by `Date.now()`, each operation fails, or does not return. */
  failsUntil = 0
  hangsUntil = 0
}

export class Host {
  constructor(
    /** Differs between all hosts. They all have the same hostname, which therefore cannot tell them apart. */
    readonly bootId: string,
    readonly volume = new Volume(),
  ) {}
}

const hosts = new WeakMap<object, Host>()

/** Puts a process on a host. Every other process has a host to itself. */
export const place = (process: Process, host: Host) => void hosts.set(process, host)

function currentHost(): Host {
  const process = runningProcess()!
  if (!hosts.has(process)) place(process, new Host(process.name))
  return hosts.get(process)!
}

const errorOf = (code: string) => Object.assign(new Error(code), { code })

/** Makes a system call an event of its own, so that a process can be frozen or killed between any two. */
function call<Parameters extends unknown[], Result>(run: (volume: Volume, ...parameters: Parameters) => Result) {
  return async (...parameters: Parameters) => {
    const { volume } = currentHost()
    await (Date.now() < volume.hangsUntil ? sleep(volume.hangsUntil - Date.now()) : new Promise(setImmediate))
    if (Date.now() < volume.failsUntil) throw errorOf('EIO')
    return run(volume, ...parameters)
  }
}

function find({ files }: Volume, path: string): File {
  const file = files.get(path)
  if (!file) throw errorOf('ENOENT')
  return file
}

const create = (volume: Volume, path: string, content: Partial<File>) =>
  void volume.files.set(path, { ino: ++volume.inodes, mtimeMs: Date.now(), ...content })

/** The directories above the folder of the state files are no `File`, and exist everywhere. */
const statsOf = (file?: File) => ({ ...file, dev: 1, uid: process.geteuid?.(), mode: 0o700, isDirectory: () => true })

const fs = {
  constants,
  mkdir: call((volume, path: string) => volume.files.has(path) || create(volume, path, {})),
  realpath: call((_, path: string) => path),
  lstat: call((volume, path: string) => statsOf(path.includes('kafkajs-sticky') ? find(volume, path) : undefined)),
  lutimes: call((volume, path: string) => (find(volume, path).mtimeMs = Date.now())),
  readdir: call(({ files }, path: string) =>
    [...files.keys()].filter(each => dirname(each) === path).map(each => basename(each)),
  ),
  /** Only /proc is read by its path. No root is an overlay, so the boot id will do for the list of mounts too. */
  readFile: call(() => currentHost().bootId),
  open: call((volume, path: string) => {
    const file = find(volume, path)
    return { stat: call(() => statsOf(file)), readFile: call(() => file.text), close: call(() => {}) }
  }),
  writeFile: call((volume, path: string, text: string) => create(volume, path, { text })),
  unlink: call((volume, path: string) => find(volume, path) && volume.files.delete(path)),
  rename: call((volume, from: string, to: string) => {
    volume.files.set(to, find(volume, from))
    volume.files.delete(from)
  }),
}

class Listener extends EventEmitter {
  private readonly process = runningProcess()!
  private readonly host = currentHost()
  private isOpen = true
  private unaccepted = 0

  listen({ path }: { path: string }, onListening: () => void) {
    call(volume => create(volume, path, { listener: this }))().then(onListening, error => this.emit('error', error))
  }
  close() {
    this.isOpen = false
  }
  unref() {
    return this
  }

  /** Throws the error with which a connection from `host` fails. A kernel knows only its own processes' sockets. */
  accept(host: Host) {
    if (!this.isOpen || this.process.dead || host !== this.host) throw errorOf('ECONNREFUSED')
    if (this.unaccepted >= backlog) throw errorOf('EAGAIN')
    this.unaccepted++
    this.process.run(() => this.unaccepted--)
  }
}

function connect({ path }: { path: string }, onConnect: () => void) {
  const socket = Object.assign(new EventEmitter(), { destroy() {} })
  const accept = call(volume => find(volume, path).listener!.accept(currentHost()))
  accept().then(onConnect, error => socket.emit('error', error))
  return socket
}

const modules: Record<string, object> = {
  'node:fs/promises': fs,
  'node:net': { connect, createServer: () => new Listener() },
  'node:os': { hostname: () => 'localhost', platform: () => 'linux', tmpdir: () => '/tmp' },
}

/** Gives the files of crash-recovery these modules in place of Node's. Call it before the package is loaded. */
export function simulateHosts(): void {
  const { require: load } = Module.prototype
  Module.prototype.require = function (this: Module, name: string) {
    return (/crash-recovery.[\w-]+\.js$/.test(this.filename) && modules[name]) || load.call(this, name)
  } as typeof load
}
