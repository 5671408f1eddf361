/** Copies between byte arrays. */

/** Up to this length a loop is faster than a view and a call of the runtime. */
export const loopBytesMax = 48

/**
 * Returns a view of `bytes[start..end)`. A Buffer's `subarray` would take several times as long, and return a Buffer.
 */
export const viewOf = (bytes: Uint8Array, start: number, end: number): Uint8Array =>
  new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start)

export const copyInto = (from: Uint8Array, start: number, length: number, to: Uint8Array, at: number): void => {
  if (length <= loopBytesMax) for (let i = 0; i < length; i++) to[at + i] = from[start + i]!
  else to.set(length === from.length ? from : viewOf(from, start, start + length), at)
}
