/** Bytes that live for one read or write, as views into a shared slab. `slab.ts` in `@reefkv/wire` has the reasons. */

const heapArrayBytes = 64
const sharedBytesMax = 1_024
const slabBytes = 16_384

let slab = { buffer: new ArrayBuffer(0), end: slabBytes }

/** Returns zeroed bytes. Call `owned` before you keep them. */
export const newBytes = (length: number): Uint8Array => {
  if (length <= heapArrayBytes || length > sharedBytesMax) return new Uint8Array(length)
  // `owned` recognizes a view by its offset, so none begins at 0.
  if (slab.end + length > slabBytes) slab = { buffer: new ArrayBuffer(slabBytes), end: 8 }
  slab.end += length
  return new Uint8Array(slab.buffer, slab.end - length, length)
}
