/** A response begins with its size, which does not count itself, and its correlation id. */
const sizeBytes = 4
const headerBytes = 8

/**
 * Cuts what is read from a socket into responses. Their pieces are not joined, because `readFetchResponse` copies the
 * records anyway.
 */
export class ResponseFrames {
  /** The beginning of a header that is not complete yet. */
  private header: Buffer | null = null
  /** The response whose header has been read. */
  private partial: { correlationId: number; size: number; missing: number; pieces: Buffer[] } | null = null

  constructor(private readonly onResponse: (correlationId: number, size: number, body: Buffer[]) => void) {}

  add(data: Buffer): void {
    const bytes = this.header ? Buffer.concat([this.header, data]) : data
    this.header = null
    for (let at = 0; at < bytes.length; ) {
      if (!this.partial) {
        if (bytes.length - at < headerBytes) {
          this.header = bytes.subarray(at)
          return
        }
        const size = bytes.readUInt32BE(at)
        const missing = Math.max(0, sizeBytes + size - headerBytes)
        this.partial = { correlationId: bytes.readInt32BE(at + sizeBytes), size, missing, pieces: [] }
        at += headerBytes
      }
      const { partial } = this
      const piece = bytes.subarray(at, at + partial.missing)
      partial.pieces.push(piece)
      partial.missing -= piece.length
      at += piece.length
      if (partial.missing > 0) return
      this.partial = null
      this.onResponse(partial.correlationId, partial.size, partial.pieces)
    }
  }
}
