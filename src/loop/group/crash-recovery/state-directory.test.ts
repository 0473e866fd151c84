/**
 * Runs on the real file system and kernel, with processes and threads that really die. What needs mounts or a second
 * user is in the integration test file-systems.test.ts.
 */
import { createHook } from 'node:async_hooks'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { connect } from 'node:net'
import os from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import { compile } from '../../../../test/support/compile'
import { defaultStateDirectory } from '../../../options/defaults'
import { timers } from '../../../support/timing'
import { maxProbes, StateDirectory } from './state-directory'
import { remedyFor } from './state-folder'

jest.setTimeout(120_000)

let parent: string
let folder: string
let errors: string[]
const children: ChildProcess[] = []
const opened: StateDirectory[] = []

beforeEach(() => {
  parent = fs.realpathSync(fs.mkdtempSync('/tmp/state-'))
  folder = join(parent, `kafkajs-sticky-${process.geteuid?.()}`)
  errors = []
})

afterEach(async () => {
  for (const child of children.splice(0)) child.kill('SIGKILL')
  await Promise.all(opened.splice(0).map(each => each.close()))
  fs.rmSync(parent, { recursive: true })
})

function open(subject = 'orders', path = parent): StateDirectory {
  opened.push(new StateDirectory(path, subject, error => errors.push(`${error}. ${remedyFor(error)}`)))
  return opened.at(-1)!
}

const program = () => compile('src/loop/group/testing/state-file-keeper.ts')
const dead = async (...where: Parameters<typeof open>) => (await open(...where).findDead()).map(each => each.content)
const fileOf = (kind: string) => join(folder, fs.readdirSync(folder).find(name => name.endsWith(kind))!)

/** Starts a process that keeps the state file `how`, and then acts on `how` as state-file-keeper.ts describes. */
async function start(how: string, ...nodeOptions: string[]) {
  const child = spawn(process.execPath, [...nodeOptions, program(), parent, how], { stdio: ['pipe', 'pipe', 'ignore'] })
  children.push(child)
  const exited = once(child, 'exit')
  const [said] = await once(child.stdout, 'data')
  return { child, exited, said: String(said) }
}

async function killed() {
  const { child, exited } = await start('wait')
  child.kill('SIGKILL')
  await exited
}

describe('a process that is gone leaves the proof behind', () => {
  test('after SIGKILL, but not to another group', async () => {
    await killed()
    expect([await dead(), await dead('payments')]).toEqual([['wait'], []])
    expect(errors).toEqual([])
  })

  test('among many that live, to whose sockets nobody has to connect on Linux', async () => {
    await killed()
    await Promise.all(Array.from({ length: maxProbes }, () => open().keep('alive')))
    let connections = 0
    const hook = createHook({ init: (_, type) => void (connections += Number(type === 'PIPECONNECTWRAP')) }).enable()
    expect(await dead().finally(() => hook.disable())).toEqual(['wait'])
    expect(connections).toBe(os.platform() === 'linux' ? 1 : maxProbes + 1)
  })

  // With `return`, this also shows that the socket and its timer do not keep a process alive.
  test.each(['exit', 'throw', 'return'])('after it ends by %s', async how => {
    await (await start(how)).exited
    expect(await dead()).toEqual([how])
  })

  const living = process.platform === 'linux' ? ['cluster-worker', 'worker-thread'] : ['cluster-worker']
  test.each(living)('if it was a %s whose parent lives on', async how => {
    const { child } = await start(how)
    expect(await dead()).toEqual([])
    child.stdin.write('end the worker')
    await once(child.stdout, 'data')
    expect(await dead()).toEqual([how])
  })

  test('and of two that take its state file, one gets it', async () => {
    await killed()
    const states = (await Promise.all([open().findDead(), open().findDead()])).flat()
    expect((await Promise.all(states.map(stateFile => stateFile.take()))).sort()).toEqual([false, true])
    expect(fs.readdirSync(folder)).toEqual([])
  })

  test('and taking its state file also deletes the file that it was writing', async () => {
    await killed()
    fs.writeFileSync(unready(), '')
    const [stateFile] = await open().findDead()
    await stateFile!.take()
    expect(fs.readdirSync(folder)).toEqual([])
  })

  test('and others see the label of its state file', async () => {
    await killed()
    const [before] = await open().findDead()
    await before!.setLabel('kafka1:9092')
    const [after] = await open().findDead()
    expect([before!.isLabelled, after!.isLabelled]).toEqual([false, true])
    expect([after!.hasLabel('kafka1:9092'), after!.hasLabel('kafka2:9092')]).toEqual([true, false])
  })
})

describe('a living process is not taken for dead', () => {
  test('if it is this one, at any moment of its start and stop', async () => {
    let isDone = false
    const found: unknown[] = []
    const searching = (async () => {
      while (!isDone) found.push(...(await dead()))
    })()
    for (let i = 0; i < 50; i++) {
      const directory = open()
      await directory.keep(i)
      await directory.close()
    }
    isDone = true
    await searching
    expect([found, errors, fs.readdirSync(folder)]).toEqual([[], [], []])
  })

  test('while its event loop is blocked', async () => {
    await start('block')
    expect(await dead()).toEqual([])
  })

  test('while it is frozen, even when its backlog is full', async () => {
    const { child } = await start('wait')
    child.kill('SIGSTOP')
    const isAccepted = () =>
      new Promise(resolve => {
        const socket = connect(fileOf('.sock'), () => resolve(socket.destroy())).on('error', () => resolve(false))
      })
    while (await isAccepted());
    expect(await dead()).toEqual([])
  })

  test('on macOS, where a full backlog refuses connections, as long as its process id is in use', async () => {
    jest.spyOn(os, 'platform').mockReturnValue('darwin')
    await open().keep('lives')
    const [stateFile, socket] = [fileOf('.note'), fileOf('.sock')]
    const text = fs.readFileSync(stateFile, 'utf8')
    fs.linkSync(socket, join(parent, 'closed'))
    await opened[0]!.close()
    fs.renameSync(join(parent, 'closed'), socket)
    fs.writeFileSync(stateFile, text)
    expect(await dead()).toEqual([])
    fs.writeFileSync(stateFile, JSON.stringify({ ...JSON.parse(text), pid: 2 ** 30 }))
    expect(await dead()).toEqual(['lives'])
    jest.spyOn(process, 'kill').mockImplementation(() => {
      throw Object.assign(new Error('The process belongs to another user'), { code: 'EPERM' })
    })
    expect(await dead()).toEqual([])
  })

  test('in a copy of its directory', async () => {
    await start('wait')
    fs.mkdirSync(join(parent, 'copy'))
    execFileSync('cp', ['-a', folder, join(parent, 'copy')])
    expect(await dead('orders', join(parent, 'copy'))).toEqual([])
  })

  test('when its socket was deleted, which it then replaces', async () => {
    const directory = open()
    await directory.keep('lives')
    fs.rmSync(fileOf('.sock'))
    expect(await dead()).toEqual([])
    await directory.keep('lives')
    expect(fs.statSync(fileOf('.sock')).isSocket()).toBe(true)
    await directory.close()
    expect([errors, fs.readdirSync(folder)]).toEqual([[], []])
  })

  test('by a host of another name, to which every socket on a shared volume looks dead', async () => {
    await killed()
    jest.spyOn(os, 'hostname').mockReturnValue('elsewhere')
    expect(await dead()).toEqual([])
  })
})

describe('what cannot be trusted or used proves nothing', () => {
  test.each(['', '{"inode":', 'null', '{"content":"forged"}'])('the state file %j', async text => {
    await killed()
    fs.writeFileSync(fileOf('.note'), text)
    expect([await dead(), errors]).toEqual([[], []])
  })

  const spoil = {
    'others may write to': () => fs.chmodSync(folder, 0o770),
    'is a link': () => {
      fs.renameSync(folder, `${folder}-moved`)
      fs.symlinkSync(`${folder}-moved`, folder)
    },
  }
  test.each(Object.entries(spoil))('a folder that %s, which gets no state file either', async (_, change) => {
    await killed()
    change()
    await open().keep('secret')
    expect([await dead(), fs.readdirSync(folder).length]).toEqual([[], 2])
    expect(errors).toEqual(Array(2).fill(expect.stringContaining('mode 0700, and no link')))
  })

  // Whoever may rename the folder can show a dead socket for a moment, and then the state file of a living member.
  test.each([
    ['all', '', 0o777],
    ['a group', '', 0o770],
    ['all', 'private/below', 0o777],
  ])('a parent that %s may write to without the sticky bit, with the state files in %j', async (_, below, mode) => {
    const path = join(parent, below)
    await open('orders', path).keep('before')
    fs.chmodSync(parent, mode)
    const files = fs.readdirSync(parent, { recursive: true })
    await open('orders', path).keep('after')
    await dead('orders', path)
    expect(errors).toEqual(Array(2).fill(expect.stringContaining(`other users can rename what is in ${parent}`)))
    expect(fs.readdirSync(parent, { recursive: true })).toEqual(files)
  })

  test('a link to such a parent, until that has the sticky bit', async () => {
    const [shared, link] = [join(parent, 'shared'), join(parent, 'link')]
    fs.mkdirSync(shared)
    fs.symlinkSync(shared, link)
    for (const mode of [0o777, 0o1777]) {
      fs.chmodSync(shared, mode)
      await open('orders', link).keep('state')
    }
    expect(errors).toEqual([expect.stringContaining(`other users can rename what is in ${shared}`)])
  })

  test("Node's permission model", async () => {
    const flag = process.allowedNodeEnvironmentFlags.has('--permission') ? '--permission' : '--experimental-permission'
    expect((await start('wait', flag, '--allow-fs-read=*')).said).toMatch(/Access to this API.*Allow the process/)
  })
})

test('files of any group that nobody has renewed for ten minutes are deleted, and no others', async () => {
  await killed()
  const foreign = ['0123456789ab-01234567.note.bak', 'foreign.txt', 'x0123456789ab-01234567.note']
  for (const name of foreign) fs.writeFileSync(join(folder, name), '')
  const age = (minutes: number) => {
    const time = Date.now() / 1000 - 60 * minutes
    for (const name of fs.readdirSync(folder)) fs.utimesSync(join(folder, name), time, time)
  }
  age(9)
  await dead('payments')
  expect(fs.readdirSync(folder)).toHaveLength(5)
  age(11)
  await dead('payments')
  expect(fs.readdirSync(folder).sort()).toEqual(foreign)
})

test('a start costs no more with the files of 200 other groups than with those of 20, and all go in time', async () => {
  await dead()
  const addGroups = (count: number) => {
    for (let i = 0; i < count; i++) fs.writeFileSync(join(folder, `${String(i).padStart(12, '0')}-01234567.note`), '')
  }
  const calls: number[] = []
  for (const count of [20, 200]) {
    addGroups(count)
    let requests = 0
    const hook = createHook({ init: (_, type) => void (type === 'FSREQPROMISE' && requests++) }).enable()
    await dead()
    hook.disable()
    calls.push(requests)
  }
  expect(calls[0]).toBeGreaterThan(0)
  expect(calls[1]).toBe(calls[0])
  const [renewed, stale] = [fs.readdirSync(folder).slice(0, 100), fs.readdirSync(folder).slice(100)]
  for (const name of stale) fs.utimesSync(join(folder, name), 0, 0)
  while (fs.readdirSync(folder).length > renewed.length) await dead()
  expect(fs.readdirSync(folder)).toEqual(renewed)
})

test('under Deno nothing is tried that would ask for a permission, as the prompt blocks the process', async () => {
  const querySync = ({ name }: { name: string }) => ({ state: name === 'net' ? 'granted' : 'prompt' })
  Object.assign(globalThis, { Deno: { permissions: { querySync } } })
  const [tmpdir, hostname] = [jest.spyOn(os, 'tmpdir'), jest.spyOn(os, 'hostname')]
  try {
    defaultStateDirectory()
    await open().keep('state')
  } finally {
    Reflect.deleteProperty(globalThis, 'Deno')
  }
  expect([errors, fs.readdirSync(parent)]).toEqual([[expect.stringContaining('--allow-all')], []])
  expect([tmpdir.mock.calls, hostname.mock.calls]).toEqual([[], []])
})

test('close() leaves no file, also while a state file is being written, and nothing is written after it', async () => {
  const directory = open()
  void directory.keep('first')
  await directory.close()
  await directory.keep('late')
  expect([errors, fs.readdirSync(folder)]).toEqual([[], []])
})

test('the default directory is /dev/shm in Kubernetes, /tmp on macOS, none on Windows, and else the temporary one', () => {
  jest.replaceProperty(process, 'env', {})
  jest.spyOn(os, 'tmpdir').mockReturnValue('/var/folders/k3/x7q2m9vw4zd5r8n1c6b0hjt80000gn/T')
  jest.spyOn(os, 'platform').mockReturnValue('darwin')
  expect(defaultStateDirectory()).toBe('/tmp')
  jest.spyOn(os, 'platform').mockReturnValue('linux')
  expect(defaultStateDirectory()).toBe(os.tmpdir())
  process.env.KUBERNETES_SERVICE_HOST = '10.0.0.1'
  expect(defaultStateDirectory()).toBe('/dev/shm')
  jest.spyOn(os, 'platform').mockReturnValue('win32')
  expect(defaultStateDirectory()).toBe(false)
})

const saved = () => JSON.parse(fs.readFileSync(fileOf('.note'), 'utf8'))
const unready = () => fileOf('.sock').replace(/sock$/, 'new')

test('a state file is private, has the latest content, and is renewed every minute until close()', async () => {
  const [setInterval, clearInterval] = [jest.spyOn(timers, 'setInterval'), jest.spyOn(timers, 'clearInterval')]
  const directory = open()
  await directory.keep('first')
  const files = [fileOf('.note'), fileOf('.sock')]
  fs.writeFileSync(unready(), 'torn')
  const saving = directory.keep('second')
  expect(directory.keep('third')).toBe(saving)
  await saving
  expect([saved().content, fs.statSync(files[0]!).mode & 0o777]).toEqual(['third', 0o600])
  for (const file of files) fs.lutimesSync(file, 0, 0)
  expect(setInterval.mock.calls).toEqual([[expect.any(Function), 60_000]])
  await (setInterval.mock.calls[0]![0] as () => unknown)()
  for (const file of files) expect(Math.abs(Date.now() - fs.statSync(file).mtimeMs)).toBeLessThan(600_000)
  fs.writeFileSync(unready(), 'torn')
  await directory.close()
  await directory.close()
  expect([errors, fs.readdirSync(folder)]).toEqual([[], []])
  expect(clearInterval).toHaveBeenCalledWith(setInterval.mock.results[0]!.value as NodeJS.Timeout)
})

test('a socket hangs up on whoever connects, and is closed once its file is gone', async () => {
  const directory = open()
  await directory.keep('lives')
  await once(connect(fileOf('.sock')).resume(), 'end')
  fs.renameSync(fileOf('.sock'), join(parent, 'moved'))
  await directory.keep('lives')
  await expect(once(connect(join(parent, 'moved')), 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
})

test('a file that cannot be replaced is reported', async () => {
  const directory = open()
  await directory.keep('first')
  fs.mkdirSync(unready())
  await directory.keep('second')
  expect([errors, saved().content]).toEqual([[expect.stringContaining('unlink')], 'first'])
})

test.each([
  [103, []],
  [104, [expect.stringContaining('can have 103 bytes')]],
])('a socket whose path has %d bytes', async (bytes, expected) => {
  const padding = 'x'.repeat(bytes - `${folder}//0123456789ab-01234567.sock`.length)
  await open('orders', join(parent, padding)).keep('state')
  expect(errors).toEqual(expected)
})

test('neither an unfinished file nor a link is a state file, and one that has vanished cannot be taken', async () => {
  await killed()
  const [stateFile] = await open().findDead()
  const path = fileOf('.note')
  fs.renameSync(path, unready())
  fs.symlinkSync(unready(), path)
  expect(await dead()).toEqual([])
  fs.rmSync(path)
  await stateFile!.setLabel('kafka1:9092')
  fs.mkdirSync(path)
  expect([await stateFile!.take(), fs.readdirSync(folder).length]).toEqual([false, 3])
})

const onLinux = process.platform === 'linux' ? test : test.skip
onLinux(
  "on Linux, a dead process' id may be in use again, and its state file counts only under the same boot id",
  async () => {
    await killed()
    fs.writeFileSync(fileOf('.note'), JSON.stringify({ ...saved(), pid: process.pid }))
    expect(await dead()).toEqual(['wait'])
    fs.writeFileSync(fileOf('.note'), JSON.stringify({ ...saved(), pid: 2 ** 30 }))
    jest.spyOn(os, 'platform').mockReturnValue('darwin')
    expect(await dead()).toEqual([])
  },
)
