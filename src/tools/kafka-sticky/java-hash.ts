/**
 * Emulates the iteration order of Java's HashMap and HashSet, which decides ties in Java's StickyAssignor. Not emulated: Java
 * turns a bucket with eight or more keys into a tree, while this code keeps every bucket in insertion order.
 */

/** Computes Java's `String.hashCode()`: a signed 32-bit hash of the text's UTF-16 code units. */
export function javaHashCode(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(31, hash) + text.charCodeAt(i)) | 0
  return hash
}

/** Computes the `hashCode()` of the class `TopicPartition` in Kafka's Java client. */
export const partitionHashCode = (topic: string, partition: number): number =>
  (Math.imul(31, 31 + partition) + javaHashCode(topic)) | 0

/**
 * Reorders `keys` from insertion order to the iteration order of a Java HashMap with default settings.
 * @param peakSize the most keys that the map has ever held. It decides the number of buckets, because a HashMap never shrinks.
 */
export function hashOrder<Key>(keys: readonly Key[], hashCodeOf: (key: Key) => number, peakSize = keys.length): Key[] {
  let tableSize = 16
  // A HashMap starts with 16 buckets, and doubles their number whenever it holds more than 0.75 keys per bucket.
  while (peakSize > 0.75 * tableSize) tableSize *= 2
  // Only the low bits of a hash select the bucket, so Java first XORs the high 16 bits into the low 16 bits.
  const bucketOf = (hash: number) => (hash ^ (hash >>> 16)) & (tableSize - 1)
  const buckets = new Map(keys.map(key => [key, bucketOf(hashCodeOf(key))]))
  return keys.toSorted((a, b) => buckets.get(a)! - buckets.get(b)!)
}
