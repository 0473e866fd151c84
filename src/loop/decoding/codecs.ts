import { constants, type Gunzip, gunzipSync } from 'node:zlib'
import type { Codec, Modules } from '../../kafkajs/internals'
import { now, timers, yieldToEventLoop } from '../../support/timing'
import { free } from './young-memory'

/** The bits of a record batch's attributes that name its codec, and their value for gzip. */
const codecBits = 0x07
const gzipType = 1
/** The source of the method in kafkajs' own gzip codec, without white space and semicolons. */
const stockDecompress = 'asyncdecompress(buffer){returnawaitunzip(buffer)}'
/** The latest method that had this source. */
let unpatched: unknown = null

/** The most that the main thread inflates at once, by `roomFor()`. That takes about a millisecond. */
export const maxInflatedBytes = 256 * 1024
/**
 * For how long the main thread may inflate batches in one iteration of the event loop. `eachMessage` yields a little
 * sooner, so a single worker never runs out of this time.
 */
export const budgetMs = 6

/** When the current `budgetMs` ends. All partitions and consumers share it, because they share the event loop. */
let budgetEndsAt: number | undefined
/** Resolves when the last call of `withinBudget()` has had its turn. */
let lastTurn: Promise<unknown> = Promise.resolve()
/** Where batches are joined for zlib. Reusing it saves 3 % of the CPU time in the benchmark's row `json-gzip`. */
let joined: Buffer | undefined

/** A record batch's attributes, and its records as they are stored. */
export interface StoredBatch {
  readonly attributes: number
  readonly bytes: Buffer
}

export const isCompressed = (attributes: number): boolean => (attributes & codecBits) !== 0

/**
 * Decompresses the first of these consecutive batches, and perhaps the next ones too, with the codecs that are
 * registered in kafkajs.
 *
 * kafkajs' own gzip codec sends each batch to the thread pool, which for a small batch costs more than inflating it. So
 * small batches are inflated on the main thread, which takes a third of the CPU time in the benchmark's row `json-gzip`.
 * kafkajs' codec gets only the others. Inflating small ones ahead in the pool would cost more CPU time and memory.
 */
export async function decompressNext(
  first: StoredBatch,
  following: Iterable<StoredBatch>,
  codecOf: CodecLookup,
): Promise<Buffer[]> {
  const { codec, isStockGzip } = codecOf(first.attributes)
  const isSmall = isStockGzip && roomFor(first) <= maxInflatedBytes
  const inflated = isSmall ? await withinBudget(() => inflateTogether(first, following)) : undefined
  return inflated ?? [codec ? await codec.decompress(first.bytes) : first.bytes]
}

type CodecLookup = (attributes: number) => { codec: Codec | null; isStockGzip: boolean }

/**
 * Returns a function that finds the codec for a batch's attributes. Do not keep the function for long: it caches the
 * gzip codec, which an application may replace at any time. kafkajs calls `require()` in each lookup.
 */
export function codecLookup({ compression, gzip }: Pick<Modules, 'compression' | 'gzip'>): CodecLookup {
  let stockGzip: ReturnType<CodecLookup> | undefined
  return attributes => {
    if (stockGzip && isGzip(attributes)) return stockGzip
    const codec = compression.lookupCodecByAttributes(attributes)
    if (!codec || codec !== gzip || isPatched(codec)) return { codec, isStockGzip: false }
    stockGzip = { codec, isStockGzip: true }
    return stockGzip
  }
}

const isGzip = (attributes: number) => (attributes & codecBits) === gzipType

/**
 * Whether the application has patched kafkajs' gzip codec. This compares source code, because nothing else reveals a
 * patch that was made before this package was loaded. Minified code counts as patched.
 */
function isPatched({ decompress }: Codec): boolean {
  if (decompress !== unpatched && String(decompress).replace(/[\s;]/g, '') === stockDecompress) unpatched = decompress
  return decompress !== unpatched
}

/** gzip ends with the inflated size. If that is untrue, `inflateExactly` notices. */
const inflatedSize = ({ attributes, bytes }: StoredBatch) =>
  isGzip(attributes) && bytes.length > 4 ? bytes.readUInt32LE(bytes.length - 4) : Number.POSITIVE_INFINITY

/** gzip makes tiny or random records larger, and the stored bytes have to fit into `joined`. */
const roomFor = (batch: StoredBatch) => Math.max(inflatedSize(batch), batch.bytes.length)

/**
 * Inflates as many batches as fit into `maxInflatedBytes`. Setting zlib up takes longer than inflating a small batch,
 * so they are joined into one gzip file of several members.
 * Returns undefined if any is not plain, intact gzip. kafkajs' codec then either reads the first, or
 * rejects with the same error as in stock kafkajs.
 */
function inflateTogether(first: StoredBatch, following: Iterable<StoredBatch>): Buffer[] | undefined {
  const batches = [first]
  let room = roomFor(first)
  for (const batch of following) {
    room += roomFor(batch)
    if (room > maxInflatedBytes) break
    batches.push(batch)
  }
  const size = batches.reduce((sum, batch) => sum + inflatedSize(batch), 0)
  const inflated = inflateExactly(join(batches), size)
  if (!inflated) return undefined
  // As in kafkajs, each batch gets memory of its own, which a handler can transfer to a worker. But if Node's shared
  // pool is so large that it holds zlib's default chunks, it may hold these too.
  const allocate = constants.Z_DEFAULT_CHUNK < Buffer.poolSize >>> 1 ? Buffer.allocUnsafe : Buffer.allocUnsafeSlow
  let at = 0
  const parts = batches.map(batch => {
    const records = allocate(inflatedSize(batch))
    at += inflated.copy(records, 0, at)
    return records
  })
  free(inflated)
  return parts
}

/** The result is valid until the next call. */
function join(batches: readonly StoredBatch[]): Buffer {
  joined ??= Buffer.allocUnsafeSlow(maxInflatedBytes)
  let at = 0
  for (const { bytes } of batches) {
    joined.set(bytes, at)
    at += bytes.length
  }
  return joined.subarray(0, at)
}

/** Returns undefined unless zlib reads all the bytes, and makes `size` bytes of them. */
function inflateExactly(bytes: Buffer, size: number): Buffer | undefined {
  try {
    // Without a spare byte in its chunk, zlib would allocate a second one.
    const chunkSize = Math.max(size + 1, constants.Z_MIN_CHUNK)
    const result: unknown = gunzipSync(bytes, { chunkSize, maxOutputLength: chunkSize, info: true })
    const { buffer, engine } = result as { buffer: Buffer; engine: Gunzip }
    return buffer.length === size && engine.bytesWritten === bytes.length ? buffer : undefined
  } catch {
    return undefined
  }
}

/** Calls `inflate` once there is budget. The callers take turns, so that none starves. */
function withinBudget<Result>(inflate: () => Result): Promise<Result> {
  const turn = lastTurn.then(async () => {
    while (!hasBudget()) await yieldToEventLoop()
    return inflate()
  })
  lastTurn = turn.then(
    () => {},
    () => {},
  )
  return turn
}

function hasBudget(): boolean {
  if (budgetEndsAt === undefined) {
    budgetEndsAt = now() + budgetMs
    timers.setImmediate(() => (budgetEndsAt = undefined))
  }
  return now() < budgetEndsAt
}
