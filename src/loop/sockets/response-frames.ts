import type { OnReadOpts } from 'node:net'
import { Alarm } from '../../support/alarm'
import { now } from '../../support/timing'

const sizeBytes = 4
/**
 * Node reads into this, for all sockets. It can also ask for another buffer after each read, but that is not safe: if the
 * service throws in a `process.nextTick()` callback after a read, Node silently keeps the previous buffer.
 */
const scratch = Buffer.allocUnsafeSlow(2 ** 18)
/** A larger response is collected in pieces, because a port that is not Kafka's can seem to announce gigabytes. */
const maxBlockBytes = 2 ** 26
/**
 * For how long a response's memory is reused. A weak reference would not do: each full garbage collection would take the
 * memory, and allocating it again would cause the next.
 */
const spareMs = 1000

/** A response whose header has been read. */
interface Partial {
  readonly correlationId: number
  readonly size: number
  missing: number
  readonly pieces: Buffer[]
  /** The room for the whole body, if that takes several reads into `scratch`. */
  block?: Buffer
}

/**
 * Cuts what is read from a socket into responses. **The pieces of a response are overwritten after `onResponse` has
 * returned.** They are not joined, because `readFetchResponse` copies the records anyway.
 */
export class ResponseFrames {
  /** A response begins with its size, which does not count itself, and its correlation id. */
  hasCorrelationIds = true
  /** The beginning of a header that is not complete yet. */
  private header: Buffer | null = null
  private partial: Partial | null = null
  /** The memory of the last large response, for the next. */
  private spare: Buffer | undefined
  private readonly expiry = new Alarm(() => (this.spare = undefined))

  /** @param onBytes called whenever bytes have arrived */
  constructor(
    private readonly onBytes: () => void,
    private readonly onResponse: (correlationId: number, size: number, body: Buffer[]) => void,
  ) {}

  /**
   * With this option of `net.connect()`, Node allocates nothing for a response, and reads it in fewer calls. That saves a
   * tenth of the CPU time in the benchmark's row `large`.
   */
  readonly onread: OnReadOpts = {
    buffer: scratch,
    callback: count => {
      this.add(scratch.subarray(0, count), true)
      return true
    },
  }

  /** @param isLent whether `data` is overwritten after this call */
  add(data: Buffer, isLent = false): void {
    this.onBytes()
    const bytes = this.header ? Buffer.concat([this.header, data]) : data
    this.header = null
    for (let at = 0; at < bytes.length; ) {
      if (!this.partial) {
        const headerBytes = this.hasCorrelationIds ? 2 * sizeBytes : sizeBytes
        if (bytes.length - at < headerBytes) {
          this.header = Buffer.from(bytes.subarray(at))
          return
        }
        const size = bytes.readUInt32BE(at)
        const correlationId = this.hasCorrelationIds ? bytes.readInt32BE(at + sizeBytes) : -1
        this.partial = { correlationId, size, missing: Math.max(0, sizeBytes + size - headerBytes), pieces: [] }
        at += headerBytes
      }
      const { partial } = this
      const piece = bytes.subarray(at, at + partial.missing)
      if (isLent && (partial.block || piece.length < partial.missing)) this.keep(piece, partial)
      else partial.pieces.push(piece)
      partial.missing -= piece.length
      at += piece.length
      if (partial.missing === 0) this.complete(partial)
    }
  }

  /** Copies the next piece of a response, which still counts as `missing`. */
  private keep(piece: Buffer, partial: Partial): void {
    if (partial.size > maxBlockBytes) return void partial.pieces.push(Buffer.from(piece))
    partial.pieces[0] = partial.block ??= this.blockOf(partial.missing)
    piece.copy(partial.block, partial.block.length - partial.missing)
  }

  private blockOf(length: number): Buffer {
    if (!this.spare || this.spare.length < length) {
      this.spare = Buffer.allocUnsafeSlow(length + (length >>> 3))
      this.expiry.ringBy(now() + spareMs)
    }
    return this.spare.subarray(0, length)
  }

  private complete({ correlationId, size, pieces }: Partial): void {
    this.partial = null
    this.onResponse(correlationId, size, pieces)
  }
}
