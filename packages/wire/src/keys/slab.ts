/**
 * Bytes that live for one request. V8 allocates an array of more than 64 bytes outside its heap, which takes five times as long
 * as a view into a shared slab. One view keeps its whole slab in memory, so copy it before you keep it or give it to a program.
 */
import { decodeMemcomparableIn, memcomparableLength, putMemcomparable } from "./memcomparable.ts"
import { putTimestamp, TIMESTAMP_BYTES } from "./timestamp.ts"

const inHeapBytesMax = 64
const viewBytesMax = 1_024
const slabBytes = 16_384
/** `owned` in `@reefkv/engine` recognizes a view by its offset, so none begins at 0. */
const firstOffset = 8

let slab = new ArrayBuffer(0)
let used = slabBytes

/** Zeros. No part of a slab is used twice. */
export const newBytes = (length: number): Uint8Array => {
  if (length <= inHeapBytesMax || length > viewBytesMax) return new Uint8Array(length)
  if (used + length > slabBytes) {
    slab = new ArrayBuffer(slabBytes)
    used = firstOffset
  }
  used += length
  return new Uint8Array(slab, used - length, length)
}

/** A copy of `bytes`, followed by `suffixBytes` zeros. With one zero it is the next key in order. */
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

/** As `encodeMemcomparable`. */
export const slabMemcomparable = (key: Uint8Array): Uint8Array =>
  putMemcomparable(newBytes(memcomparableLength(key.length)), key)

/** As `decodeMemcomparable`. */
export const slabDecoded = (encoded: Uint8Array): Uint8Array => decodeMemcomparableIn(newBytes, encoded)

/** As `appendTimestamp`, followed by `suffixBytes` zeros. */
export const slabVersioned = (key: Uint8Array, ts: bigint, suffixBytes = 0): Uint8Array => {
  const out = slabCopy(key, TIMESTAMP_BYTES + suffixBytes)
  putTimestamp(out, key.length, ts)
  return out
}
