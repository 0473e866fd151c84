import { execFileSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { whole } from '../requests/call'
import { ResponseFrames } from './response-frames'

const ids = [0, 1, 2, 3]
const bodyOf = (id: number) => Buffer.from(Array.from({ length: 20 + id }, (_, i) => i + id))
const stream = Buffer.concat(ids.flatMap(id => [Buffer.from([0, 0, 0, 24 + id, 0, 0, 0, id]), bodyOf(id)]))

type Feed = (frames: ResponseFrames, bytes: Buffer) => void

const feeds: Record<string, Feed> = {
  'in chunks': (frames, bytes) => frames.add(bytes),
  /** As Node does with `onread`. */
  'into its own buffers'({ onread }, bytes) {
    const target = onread.buffer as Buffer
    for (let at = 0; at < bytes.length; ) {
      const count = bytes.copy(target, 0, at)
      at += count
      onread.callback(count, target)
    }
  },
}

/** Returns the responses that are found in `stream`, if the socket cuts it at these places. */
function responsesOf(cuts: number[], feed: Feed) {
  const responses: { id: number; size: number; body: Buffer }[] = []
  const receive = (id: number, size: number) => whole(body => responses.push({ id, size, body }))(0)
  const frames = new ResponseFrames(() => {}, receive)
  const other = new ResponseFrames(
    () => {},
    () => ({ add() {}, end() {} }),
  )
  for (const [i, from] of [0, ...cuts].entries()) {
    feed(frames, stream.subarray(from, cuts[i]))
    // Another socket reads in between.
    feed(other, stream)
  }
  return responses
}

test.each(Object.entries(feeds))('responses that are read %s are whole and in order wherever they are cut', (_, feed) =>
  fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 1, max: stream.length - 1 }), { maxLength: 30, size: 'max' }),
      cuts => {
        const sorted = cuts.sort((a, b) => a - b)
        expect(responsesOf(sorted, feed)).toMatchObject(ids.map(id => ({ id, size: 24 + id, body: bodyOf(id) })))
      },
    ),
    { numRuns: 300 },
  ),
)

test('responses stay whole in a process that goes on after an uncaught exception', () => {
  const script = `
    const net = require('node:net')
    const { ResponseFrames } = require(${JSON.stringify(require.resolve('./response-frames'))})
    const { whole } = require(${JSON.stringify(require.resolve('../requests/call'))})
    const size = 3_000_000
    const server = net.createServer(peer => peer.on('data', ([id]) => {
      const response = Buffer.alloc(8 + size, id)
      response.writeInt32BE(4 + size)
      response.writeInt32BE(id, 4)
      peer.write(response)
    }))
    let socket
    let received = 0
    const frames = new ResponseFrames(() => {}, id => whole(body => {
      process.stdout.write(id + ' ' + body.equals(Buffer.alloc(size, id)) + ', ')
      if (++received === 3) process.exit()
      socket.write(Buffer.of(received))
      process.nextTick(() => { throw new Error('of the service') })
    })(0))
    process.on('uncaughtException', () => {})
    server.listen(0, '127.0.0.1', () => {
      socket = net.connect({ host: '127.0.0.1', port: server.address().port, onread: frames.onread })
      socket.write(Buffer.of(0))
    })`
  const output = execFileSync(process.execPath, ['--import=tsx', '-e', script], { encoding: 'utf8', timeout: 60_000 })
  expect(output).toBe('0 true, 1 true, 2 true, ')
}, 60_000)
