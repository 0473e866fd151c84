import { execFileSync } from 'node:child_process'
import { expect, jest, test } from '@jest/globals'
import fc from 'fast-check'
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
  const responses: { id: number; size: number; body: Buffer; pieces: Buffer[] }[] = []
  const note = (id: number, size: number, pieces: Buffer[]) =>
    responses.push({ id, size, body: Buffer.concat(pieces), pieces })
  const [frames, other] = [
    new ResponseFrames(() => {}, note),
    new ResponseFrames(
      () => {},
      () => {},
    ),
  ]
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

test('the chunks of a response are not copied', () => {
  const { pieces } = responsesOf([10, 20], feeds['in chunks']!)[0]!
  expect(pieces.map(({ byteOffset }) => byteOffset - stream.byteOffset)).toEqual([8, 10, 20])
})

test('responses that take several reads use the same memory, in one piece each', () => {
  const [first, second] = responsesOf([10, 20, 40], feeds['into its own buffers']!)
  expect([first!.pieces.length, second!.pieces.length]).toEqual([1, 1])
  expect(second!.pieces[0]!.buffer).toBe(first!.pieces[0]!.buffer)
})

test('no memory is reserved for the size that a port of HTTP seems to announce', () => {
  const frames = new ResponseFrames(
    () => {},
    () => {},
  )
  const allocate = jest.spyOn(Buffer, 'allocUnsafeSlow')
  feeds['into its own buffers']!(frames, Buffer.from('HTTP/1.1 400 Bad Request'))
  const sizes = allocate.mock.calls.flat()
  allocate.mockRestore()
  expect(Math.max(...sizes)).toBeLessThan(2 ** 20)
})

test('responses stay whole in a process that goes on after an uncaught exception', () => {
  const script = `
    const net = require('node:net')
    const { ResponseFrames } = require(${JSON.stringify(require.resolve('./response-frames'))})
    const size = 3_000_000
    const server = net.createServer(peer => peer.on('data', ([id]) => {
      const response = Buffer.alloc(8 + size, id)
      response.writeInt32BE(4 + size)
      response.writeInt32BE(id, 4)
      peer.write(response)
    }))
    let socket
    let received = 0
    const frames = new ResponseFrames(() => {}, (id, _, body) => {
      process.stdout.write(id + ' ' + Buffer.concat(body).equals(Buffer.alloc(size, id)) + ', ')
      if (++received === 3) process.exit()
      socket.write(Buffer.of(received))
      process.nextTick(() => { throw new Error('of the service') })
    })
    process.on('uncaughtException', () => {})
    server.listen(0, '127.0.0.1', () => {
      socket = net.connect({ host: '127.0.0.1', port: server.address().port, onread: frames.onread })
      socket.write(Buffer.of(0))
    })`
  const output = execFileSync(process.execPath, ['--import=tsx', '-e', script], { encoding: 'utf8', timeout: 60_000 })
  expect(output).toBe('0 true, 1 true, 2 true, ')
}, 60_000)
