/**
 * Frees the buffer of a large reply or block as soon as it has been sent or written, so that the next buffer reuses the
 * same memory. If that were left to the garbage collector, each buffer would get new pages from the OS, which takes
 * longer than filling them.
 *
 * Freeing detaches a buffer for all of its views, and a view does not reveal whether other views exist. Received bytes,
 * for example, share their buffer with neighbouring messages. Only a view that this module has allocated, called the
 * buffer's owner, can therefore be freed.
 */

/** Freeing a smaller buffer saves no time, so it need not have an owner. */
export const ownedBytesMin = 64 * 1024

const owners = new WeakSet<Uint8Array>()

const asOwner = <Bytes extends Uint8Array>(bytes: Bytes): Bytes => {
  owners.add(bytes)
  return bytes
}

/** Allocates zeroed bytes that own their buffer. */
export const ownedBytes = (length: number): Uint8Array => asOwner(new Uint8Array(length))

/** Allocates uninitialized bytes that own their buffer, regardless of `Buffer.poolSize`. */
export const ownedUninitialized = (length: number): Uint8Array => asOwner(Buffer.allocUnsafeSlow(length))

/** Returns a view of the first `length` bytes. If `bytes` owns its buffer, the ownership passes to the result. */
export const shortenOwned = (bytes: Uint8Array, length: number): Uint8Array => {
  const start = bytes.subarray(0, length)
  if (owners.delete(bytes)) owners.add(start)
  return start
}

/**
 * Frees the buffer of `bytes` if `bytes` owns it, and otherwise does nothing. Call it after the last use of `bytes` and
 * of any views derived from it.
 */
export const releaseOwned = (bytes: Uint8Array): void => {
  if (owners.delete(bytes) && bytes.buffer instanceof ArrayBuffer) bytes.buffer.transfer(0)
}
