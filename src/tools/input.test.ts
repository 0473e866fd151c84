/** Gives the built program input past each limit, in a process whose memory is capped. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { truncateSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, jest, test } from '@jest/globals'
import { root } from '../../test/support/root'
import { mebibyte, readInputFile } from './input'
import { fileWith } from './testing/files'

jest.setTimeout(120_000)

/** Node enforces the cap on the heap. The process itself ends with status 99 if it passes the cap on all memory. */
const [heapMiB, residentMiB] = [64, 320]
// `maxRSS` would not do, because on Linux a child begins with the figure of its parent.
const watch = fileWith(`const check = () => process.memoryUsage.rss() > ${residentMiB * mebibyte} && process.exit(99)
setInterval(check, 5).unref()
process.on('exit', check)`)

async function runCapped(commandLine: string, stdin: Iterable<Buffer> = []) {
  const node = [`--max-old-space-size=${heapMiB}`, '--require', watch, join(root, 'dist/tools/main.js')]
  const child = spawn(process.execPath, [...node, ...commandLine.split(' ')])
  Readable.from(stdin).pipe(child.stdin.on('error', () => {}))
  const [stdout, stderr, [status]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])
  return { status, output: stdout + stderr }
}

function* repeated(pattern: string, mebibytes: number, start = '') {
  yield Buffer.from(start)
  const chunk = Buffer.from(pattern.repeat(mebibyte / pattern.length))
  for (let i = 0; i < mebibytes; i++) yield chunk
}

test.each([
  ['plan', 'endless input', repeated(' ', Infinity), 'larger than the limit of 128 MiB'],
  ['plan --jsonl', 'a line of 700 MB', repeated('x', 700), 'larger than the limit of 128 MiB'],
  ['plan', '120 MB of nesting', repeated('[', 120), 'deeper than the limit of 32 levels'],
  ['plan --jsonl', '120 MB of nesting', repeated('{"a":', 120), 'deeper than the limit of 32 levels'],
  ['plan', '120 MB of empty lists', repeated('[],', 120, '['), 'more lists, objects and fields than the limit'],
])('%s refuses %s', async (command, _, stdin, message) => {
  expect(await runCapped(command, stdin)).toEqual({ status: 2, output: expect.stringContaining(message) })
})

const huge = fileWith('')
truncateSync(huge, 700 * mebibyte)
const connecting = 'inspect --group g --brokers a'

test.each([
  ['plan', 128],
  ['plan --jsonl', 128],
  ['inspect --replay', 128],
  [`${connecting} --ssl-ca`, 4],
  [`${connecting} --ssl-cert`, 4],
  [`${connecting} --ssl-key`, 4],
  [`${connecting} --config`, 8],
])('%s refuses a file of 700 MB', async (command, limit) => {
  const output = expect.stringContaining(`larger than the limit of ${limit} MiB`)
  expect(await runCapped(`${command} ${huge}`)).toEqual({ status: 2, output })
})

test.each([
  ['inspect --replay', 'deeper than the limit'],
  [`${connecting} --config`, 'cannot be loaded: it throws RangeError'],
])('%s refuses a deeply nested file', async (command, message) => {
  const file = fileWith('['.repeat(8 * mebibyte))
  expect(await runCapped(`${command} ${file}`)).toEqual({ status: 2, output: expect.stringContaining(message) })
})

test('inspect refuses a response of 700 MB from a port that is not a broker', async () => {
  const server = createServer(socket => {
    socket.on('error', () => {}).once('data', () => Readable.from(repeated('HTTP', 700)).pipe(socket))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const result = await runCapped(`inspect --group g --brokers 127.0.0.1:${port} --timeout 600000`)
  server.close()
  expect(result).toEqual({ status: 1, output: expect.stringContaining('larger than the limit of 128 MiB') })
})

test('a file may be exactly as long as its limit', async () => {
  expect(String(await readInputFile(fileWith('abc'), 'file', 3))).toBe('abc')
  await expect(readInputFile(fileWith('abcd'), 'file', 3)).rejects.toThrow('file: the file is larger than the limit')
})
