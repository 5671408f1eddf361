/**
 * Allocates short-lived byte arrays, needed for only one read or write, as views into a shared slab. `slab.ts` in
 * `@reefkv/wire` explains why.
 */

const heapArrayBytes = 64
const sharedBytesMax = 1_024
const slabBytes = 16_384

let slab = { buffer: new ArrayBuffer(0), end: slabBytes }

/** Returns zeroed bytes. To keep them for longer, copy them with `owned`. */
export const newBytes = (length: number): Uint8Array => {
  if (length <= heapArrayBytes || length > sharedBytesMax) return new Uint8Array(length)
  // A new slab starts at offset 8, because `owned` recognizes a view by its non-zero offset.
  if (slab.end + length > slabBytes) slab = { buffer: new ArrayBuffer(slabBytes), end: 8 }
  slab.end += length
  return new Uint8Array(slab.buffer, slab.end - length, length)
}
