import { constants, gunzipSync } from 'node:zlib'
import type { Codec, Modules } from '../../kafkajs/internals'
import { now, timers } from '../../support/timing'

/** The bits of a record batch's attributes that name its codec, and their value for gzip. */
const codecBits = 0x07
const gzipType = 1
/** The source of the method in kafkajs' own gzip codec, without white space and semicolons. */
const stockDecompress = 'asyncdecompress(buffer){returnawaitunzip(buffer)}'

/** The largest batch that the main thread inflates, by its inflated size. Inflating it takes about a millisecond. */
export const maxInflatedBytes = 256 * 1024
/** For how long the main thread may inflate batches in one iteration of the event loop. */
export const budgetMs = 4

/** When the current `budgetMs` ends. All partitions and consumers share it, because they share the event loop. */
let budgetEndsAt: number | undefined

/**
 * Returns a function that finds the codec for a batch's attributes, among the codecs that are registered in kafkajs. Do
 * not keep the function for long: it caches the gzip codec, which an application may replace at any time. The codec is
 * cached because kafkajs calls `require()` in each lookup.
 *
 * kafkajs' own gzip codec sends each batch to the thread pool, which for a small batch costs more than inflating it. So
 * small batches are inflated on the main thread, and kafkajs' codec gets only the others.
 */
export function codecLookup({ compression, gzip }: Pick<Modules, 'compression' | 'gzip'>) {
  let fasterGzip: Codec | undefined
  return (attributes: number): Codec | null => {
    if (fasterGzip && (attributes & codecBits) === gzipType) return fasterGzip
    const codec = compression.lookupCodecByAttributes(attributes)
    if (!codec || codec !== gzip || isPatched(codec)) return codec
    fasterGzip = { decompress: bytes => inflateOnMainThread(bytes) ?? codec.decompress(bytes) }
    return fasterGzip
  }
}

/**
 * Whether the application has patched kafkajs' gzip codec. This compares source code, because nothing else reveals a
 * patch that was made before this package was loaded. Minified code counts as patched.
 */
const isPatched = (gzip: Codec) => String(gzip.decompress).replace(/[\s;]/g, '') !== stockDecompress

/** Returns undefined if the budget is used up, or if the batch is large or anything but plain, intact gzip. */
function inflateOnMainThread(bytes: Buffer): Buffer | undefined {
  if (!hasBudget()) return undefined
  try {
    // gzip ends with the inflated size. If that is untrue, `maxOutputLength` stops zlib.
    const size = bytes.readUInt32LE(bytes.length - 4)
    if (size > maxInflatedBytes) return undefined
    // The records keep zlib's whole chunk in memory. Without a spare byte in it, zlib would allocate a second one.
    const chunkSize = Math.max(size + 1, leastChunkSize())
    return gunzipSync(bytes, { chunkSize, maxOutputLength: chunkSize })
  } catch {
    // Leave the batch to kafkajs' codec, which either reads it or rejects with the same error as in stock kafkajs.
    return undefined
  }
}

/**
 * Node takes a chunk below half of `Buffer.poolSize` from its shared pool, and a handler cannot transfer pooled memory to
 * a worker. kafkajs' chunks have zlib's default size. If the pool is so large that it holds those, it may hold ours too.
 */
const leastChunkSize = () => Math.max(constants.Z_MIN_CHUNK, Math.min(Buffer.poolSize >>> 1, constants.Z_DEFAULT_CHUNK))

function hasBudget(): boolean {
  if (budgetEndsAt === undefined) {
    budgetEndsAt = now() + budgetMs
    timers.setImmediate(() => (budgetEndsAt = undefined))
  }
  return now() < budgetEndsAt
}
