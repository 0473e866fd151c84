/** The part of kafkajs' `Batch` class that the consume loop uses. `eachBatch` gets such an object as `batch`. */
export interface Batch {
  highWatermark: string
  /** The records for the handler. Control records (transaction markers) and aborted records are left out. */
  messages: { offset: string }[]
  /**
   * Null if log compaction has emptied the batch. Unlike `messages`, `firstOffset()` and `lastOffset()` include control
   * records and aborted records.
   */
  firstOffset(): string | null
  lastOffset(): string
}
