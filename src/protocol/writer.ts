import type { PartitionList } from './types'

const utf8 = new TextEncoder()
const initialBytes = 256

/** Writes Kafka's primitive protocol types (integers, strings, bytes and arrays) into a buffer that grows as needed. */
export class Writer {
  /** How many bytes have been written. */
  length = 0
  private bytes = new Uint8Array(initialBytes)
  private view = new DataView(this.bytes.buffer)

  get written(): Uint8Array {
    return this.bytes.slice(0, this.length)
  }

  copyTo(target: Uint8Array): void {
    target.set(this.bytes.subarray(0, this.length))
  }

  /** Makes the writer empty, so that it can be used again. It does not keep a large buffer. */
  clear(): void {
    this.length = 0
    if (this.bytes.length > 2 ** 16) this.use(new Uint8Array(initialBytes))
  }

  private use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
  }

  private makeRoom(size: number): void {
    if (this.length + size <= this.bytes.length) return
    const larger = new Uint8Array(2 * (this.length + size))
    larger.set(this.bytes)
    this.use(larger)
  }

  boolean(value: boolean): void {
    this.unsignedVarint(Number(value))
  }

  unsignedVarint(value: number): void {
    this.makeRoom(1)
    this.bytes[this.length++] = value < 0x80 ? value : (value & 0x7f) | 0x80
    if (value >= 0x80) this.unsignedVarint(value >>> 7)
  }

  int8(value: number): void {
    this.makeRoom(1)
    this.view.setInt8(this.length++, value)
  }

  int16(value: number): void {
    this.makeRoom(2)
    this.view.setInt16(this.length, value)
    this.length += 2
  }

  int32(value: number): void {
    this.makeRoom(4)
    this.view.setInt32(this.length, value)
    this.length += 4
  }

  int64(value: bigint): void {
    this.makeRoom(8)
    this.view.setBigInt64(this.length, value)
    this.length += 8
  }

  string(value: string): void {
    // Reserve room for the worst case: 2 bytes for the length, and 3 bytes of UTF-8 for each UTF-16 code unit.
    this.makeRoom(2 + 3 * value.length)
    const start = this.length + 2
    let { length } = value
    for (let i = 0; i < length; i++) {
      const unit = value.charCodeAt(i)
      if (unit >= 0x80) {
        length = utf8.encodeInto(value, this.bytes.subarray(start)).written
        break
      }
      this.bytes[start + i] = unit
    }
    this.int16(length)
    this.length += length
  }

  /** A string of a flexible version (KIP-482). */
  compactString(value: string): void {
    const bytes = utf8.encode(value)
    this.unsignedVarint(bytes.length + 1)
    this.raw(bytes)
  }

  nullableString(value: string | null): void {
    if (value === null) this.int16(-1)
    else this.string(value)
  }

  nullableBytes(value: Uint8Array | null): void {
    this.int32(value?.length ?? -1)
    if (value) this.raw(value)
  }

  raw(value: Uint8Array): void {
    this.makeRoom(value.length)
    this.bytes.set(value, this.length)
    this.length += value.length
  }

  strings(values: readonly string[]): void {
    this.int32(values.length)
    for (const value of values) this.string(value)
  }

  topicPartitions(list: readonly PartitionList[]): void {
    this.byTopic(list, id => this.int32(id))
  }

  /** Writes an array of topics, each with its name and an array of the entries that `write` writes. */
  byTopic<Entry>(
    list: readonly { topic: string; partitions: readonly Entry[] }[],
    write: (entry: Entry) => void,
  ): void {
    this.int32(list.length)
    for (const { topic, partitions } of list) {
      this.string(topic)
      this.int32(partitions.length)
      for (let i = 0; i < partitions.length; i++) write(partitions[i]!)
    }
  }
}
