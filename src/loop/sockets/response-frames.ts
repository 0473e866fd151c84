import type { OnReadOpts } from 'node:net'
import { Alarm } from '../../support/alarm'
import { now } from '../../support/timing'

const sizeBytes = 4
/** Node reads the beginning of each response into this, which is all of a small one. All sockets share it. */
const scratch = Buffer.allocUnsafeSlow(2 ** 16)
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
  /** The room for the whole body, which Node fills directly. */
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
   * tenth of the CPU time in the benchmark's row `json`.
   */
  readonly onread: OnReadOpts = {
    buffer: () => this.partial?.block?.subarray(-this.partial.missing) ?? scratch,
    callback: count => {
      const { partial } = this
      if (!partial?.block) this.add(scratch.subarray(0, count), true)
      else {
        this.onBytes()
        partial.missing -= count
        if (partial.missing === 0) this.complete(partial)
      }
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
      partial.missing -= piece.length
      at += piece.length
      partial.pieces.push(isLent && partial.missing > 0 ? this.keep(piece, partial) : piece)
      if (partial.missing === 0) this.complete(partial)
    }
  }

  /** Copies the first piece of a response into a block that has room for the rest. */
  private keep(piece: Buffer, partial: Partial): Buffer {
    if (partial.size > maxBlockBytes) return Buffer.from(piece)
    const length = piece.length + partial.missing
    if (!this.spare || this.spare.length < length) {
      this.spare = Buffer.allocUnsafeSlow(length + (length >>> 3))
      this.expiry.ringBy(now() + spareMs)
    }
    piece.copy(this.spare)
    return (partial.block = this.spare.subarray(0, length))
  }

  private complete({ correlationId, size, pieces }: Partial): void {
    this.partial = null
    this.onResponse(correlationId, size, pieces)
  }
}
