/**
 * Frees the buffer of a large reply or block as soon as it has been sent or written. The next one then gets the same memory. Left to
 * the garbage collector, each would get new pages from the system, which takes longer than to fill them.
 *
 * Freeing detaches a buffer for all of its views, and a view does not show whether there are others: received bytes share their buffer
 * with the neighbouring messages. So only a view that this module has allocated can be freed.
 */

/** Freeing a smaller buffer saves no time, so it need not have an owner. */
export const ownedBytesMin = 64 * 1024

const owners = new WeakSet<Uint8Array>()

const asOwner = <Bytes extends Uint8Array>(bytes: Bytes): Bytes => {
  owners.add(bytes)
  return bytes
}

/** Zeros with a buffer of their own. */
export const ownedBytes = (length: number): Uint8Array => asOwner(new Uint8Array(length))

/** Uninitialized bytes with a buffer of their own, whatever `Buffer.poolSize` is. */
export const ownedUninitialized = (length: number): Uint8Array => asOwner(Buffer.allocUnsafeSlow(length))

/** The first `length` bytes. If `bytes` owns its buffer, the result owns it instead. */
export const shortenOwned = (bytes: Uint8Array, length: number): Uint8Array => {
  const start = bytes.subarray(0, length)
  if (owners.delete(bytes)) owners.add(start)
  return start
}

/** Call it after the last use of `bytes` and of the views that were made of it. It does nothing unless `bytes` owns its buffer. */
export const releaseOwned = (bytes: Uint8Array): void => {
  if (owners.delete(bytes) && bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer(0)
}
