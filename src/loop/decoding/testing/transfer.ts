/** Node does not let a handler transfer the memory of a pooled buffer to a worker. */
export function isTransferable({ buffer }: Buffer): boolean {
  try {
    structuredClone(buffer, { transfer: [buffer as ArrayBuffer] })
  } catch {}
  return buffer.byteLength === 0
}
