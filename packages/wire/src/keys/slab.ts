/**
 * Allocates byte arrays that live for only one request, as views into a shared slab. V8 allocates an array of more than
 * 64 bytes outside its heap, which takes five times as long as creating such a view. A view keeps its whole slab in
 * memory, so copy it before you keep it or pass it to a user's program.
 */
import { decodeMemcomparableIn, memcomparableLength, putMemcomparable } from "./memcomparable.ts"
import { putTimestamp, TIMESTAMP_BYTES } from "./timestamp.ts"

const inHeapBytesMax = 64
const viewBytesMax = 1_024
const slabBytes = 16_384
/**
 * A slab's first view starts at this offset, because `owned` in `@reefkv/engine` recognizes a view by its non-zero
 * offset.
 */
const firstOffset = 8

let slab = new ArrayBuffer(0)
let used = slabBytes

/** Returns `length` zeroed bytes. No part of a slab is used twice. */
export const newBytes = (length: number): Uint8Array => {
  if (length <= inHeapBytesMax || length > viewBytesMax) return new Uint8Array(length)
  if (used + length > slabBytes) {
    slab = new ArrayBuffer(slabBytes)
    used = firstOffset
  }
  used += length
  return new Uint8Array(slab, used - length, length)
}

/** Returns a copy of `bytes`, followed by `suffixBytes` zeros. With one zero, the result is the next key in order. */
export const slabCopy = (bytes: Uint8Array, suffixBytes = 0): Uint8Array => {
  const out = newBytes(bytes.length + suffixBytes)
  out.set(bytes)
  return out
}

export const slabJoin = (head: Uint8Array, tail: Uint8Array): Uint8Array => {
  const out = slabCopy(head, tail.length)
  out.set(tail, head.length)
  return out
}

/** Like `encodeMemcomparable`, but allocates from the slab. */
export const slabMemcomparable = (key: Uint8Array): Uint8Array =>
  putMemcomparable(newBytes(memcomparableLength(key.length)), key)

/** Like `decodeMemcomparable`, but allocates from the slab. */
export const slabDecoded = (encoded: Uint8Array): Uint8Array => decodeMemcomparableIn(newBytes, encoded)

/** Like `appendTimestamp`, but allocates from the slab and adds `suffixBytes` zeros. */
export const slabVersioned = (key: Uint8Array, ts: bigint, suffixBytes = 0): Uint8Array => {
  const out = slabCopy(key, TIMESTAMP_BYTES + suffixBytes)
  putTimestamp(out, key.length, ts)
  return out
}
