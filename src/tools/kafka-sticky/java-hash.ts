/**
 * The order in which Java iterates a HashMap or HashSet, which decides ties in Kafka's sticky assignor. A bucket that
 * Java would turn into a tree (eight keys and more) keeps its order of insertion here.
 */

/** `String.hashCode()`: an int32 over UTF-16 code units. */
export function javaHashCode(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(31, hash) + text.charCodeAt(i)) | 0
  return hash
}

/** `TopicPartition.hashCode()`. */
export const partitionHashCode = (topic: string, partition: number): number =>
  (Math.imul(31, 31 + partition) + javaHashCode(topic)) | 0

/**
 * Sorts keys, given in the order of their insertion, as a default HashMap iterates them.
 *
 * @param peakSize the most keys that the map has ever had. It decides the size of the table, which never shrinks
 */
export function hashOrder<Key>(keys: readonly Key[], hashCodeOf: (key: Key) => number, peakSize = keys.length): Key[] {
  let tableSize = 16
  // The table doubles when it is more than three quarters full.
  while (peakSize > 0.75 * tableSize) tableSize *= 2
  // The high bits are mixed in, because only the low ones choose the bucket.
  const bucketOf = (hash: number) => (hash ^ (hash >>> 16)) & (tableSize - 1)
  const buckets = new Map(keys.map(key => [key, bucketOf(hashCodeOf(key))]))
  return keys.toSorted((a, b) => buckets.get(a)! - buckets.get(b)!)
}
