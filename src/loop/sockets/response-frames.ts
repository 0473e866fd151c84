import type { OnReadOpts } from 'node:net'
import type { BodyReader } from '../requests/call'

const sizeBytes = 4
/**
 * Node reads into this, for all sockets. It can also ask for another buffer after each read, but that is not safe: if the
 * service throws in a `process.nextTick()` callback after a read, Node silently keeps the previous buffer.
 */
const scratch = Buffer.allocUnsafeSlow(2 ** 18)

/** Cuts what is read from a socket into responses, and passes each on as it arrives. */
export class ResponseFrames {
  /** A response begins with its size, which does not count itself, and its correlation id. */
  hasCorrelationIds = true
  /** The beginning of a header that is not complete yet. */
  private header: Buffer | null = null
  private receiver: BodyReader<void> | null = null
  private missing = 0

  /** @param onBytes called whenever bytes have arrived */
  constructor(
    private readonly onBytes: (count: number) => void,
    private readonly onResponse: (correlationId: number, size: number) => BodyReader<void>,
  ) {}

  /**
   * With this option of `net.connect()`, Node allocates nothing for a response, and reads it in fewer calls. That saves a
   * tenth of the CPU time in the benchmark's row `large`.
   */
  readonly onread: OnReadOpts = {
    buffer: scratch,
    callback: count => {
      this.add(scratch.subarray(0, count))
      return true
    },
  }

  add(data: Buffer): void {
    this.onBytes(data.length)
    const bytes = this.header ? Buffer.concat([this.header, data]) : data
    this.header = null
    for (let at = 0; at < bytes.length; ) {
      if (!this.receiver) {
        const headerBytes = this.hasCorrelationIds ? 2 * sizeBytes : sizeBytes
        if (bytes.length - at < headerBytes) {
          this.header = Buffer.from(bytes.subarray(at))
          return
        }
        const size = bytes.readUInt32BE(at)
        this.receiver = this.onResponse(this.hasCorrelationIds ? bytes.readInt32BE(at + sizeBytes) : -1, size)
        this.missing = Math.max(0, sizeBytes + size - headerBytes)
        at += headerBytes
      }
      const { receiver } = this
      const piece = bytes.subarray(at, at + this.missing)
      this.missing -= piece.length
      at += piece.length
      receiver.add(piece)
      if (this.missing > 0) return
      this.receiver = null
      receiver.end()
    }
  }
}
