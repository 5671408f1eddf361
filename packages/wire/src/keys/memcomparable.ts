/**
 * The memcomparable form of a key. It sorts like the original keys, and no encoded key is a prefix of another one. So a
 * suffix, such as a timestamp, can be appended without changing the order of the keys.
 *
 * The key is divided into groups of eight bytes, the last one padded with zeros. After each group comes a marker byte: 0xFF
 * minus the number of padding bytes. After the marker 0xFF another group follows; a lower marker ends the key:
 *
 *   ""          → 00 00 00 00 00 00 00 00 F7
 *   "abc"       → 61 62 63 00 00 00 00 00 FA
 *   "12345678"  → 31 32 33 34 35 36 37 38 FF 00 00 00 00 00 00 00 00 F7
 *
 * Source: TiKV's `codec` component; the same form as in MyRocks and TiDB.
 */
import { WireError } from "../codec/WireError.ts"

const GROUP_BYTES = 8
const ENCODED_GROUP_BYTES = GROUP_BYTES + 1
const FULL_GROUP = 0xff
const SUBJECT = "memcomparable key"

/** Length of the memcomparable form of a key of `length` bytes. */
export function memcomparableLength(length: number): number {
  return (Math.floor(length / GROUP_BYTES) + 1) * ENCODED_GROUP_BYTES
}

/** The memcomparable form of `key`, followed by `suffixBytes` zero bytes for a suffix. */
export function encodeMemcomparable(key: Uint8Array, suffixBytes = 0): Uint8Array {
  return putMemcomparable(new Uint8Array(memcomparableLength(key.length) + suffixBytes), key)
}

/** Writes the memcomparable form of `key` to the start of `out`, which must be zeroed there. Returns `out`. */
export function putMemcomparable(out: Uint8Array, key: Uint8Array): Uint8Array {
  const length = key.length
  let at = 0
  let from = 0
  for (; from + GROUP_BYTES <= length; from += GROUP_BYTES) {
    for (let i = 0; i < GROUP_BYTES; i++) out[at + i] = key[from + i] as number
    out[at + GROUP_BYTES] = FULL_GROUP
    at += ENCODED_GROUP_BYTES
  }
  const rest = length - from
  for (let i = 0; i < rest; i++) out[at + i] = key[from + i] as number
  out[at + GROUP_BYTES] = FULL_GROUP - (GROUP_BYTES - rest)
  return out
}

/** Decodes a memcomparable key. Throws WireError if `encoded` is invalid or longer than the key. */
export function decodeMemcomparable(encoded: Uint8Array): Uint8Array {
  return decodeMemcomparableIn(ownBytes, encoded)
}

const ownBytes = (length: number): Uint8Array => new Uint8Array(length)

export function decodeMemcomparableIn(allocate: typeof ownBytes, encoded: Uint8Array): Uint8Array {
  const length = encodedLength(encoded)
  if (length !== encoded.length) {
    throw new WireError("malformed-key", `${encoded.length - length} bytes follow the last group`, length, SUBJECT)
  }
  return decodeGroups(encoded, length, allocate)
}

/** The length of the key whose memcomparable form is `bytes[start..end)`. Throws the same errors as `decodeMemcomparable`. */
export function decodedLength(bytes: Uint8Array, start: number, end: number): number {
  let at = start + GROUP_BYTES
  while (at < end - 1 && bytes[at] === FULL_GROUP) at += ENCODED_GROUP_BYTES
  const padBytes = at === end - 1 ? FULL_GROUP - (bytes[at] as number) : 0
  let isValid = padBytes > 0 && padBytes <= GROUP_BYTES
  for (let i = 1; isValid && i <= padBytes; i++) isValid = bytes[at - i] === 0
  if (!isValid) return decodeMemcomparable(bytes.subarray(start, end)).length
  // Without `| 0`, V8 treats the quotient, and all offsets that a scan computes from it, as floating-point numbers.
  return (((end - start) / ENCODED_GROUP_BYTES) | 0) * GROUP_BYTES - padBytes
}

/** Decodes the valid memcomparable key at `start`, whose `decodedLength` is `length`, into `out` from `outStart` on. */
export function copyDecoded(bytes: Uint8Array, start: number, length: number, out: Uint8Array, outStart: number): void {
  for (let i = 0; i < length; i++) out[outStart + i] = bytes[start + i + (i >> 3)] as number
}

/** True if `bytes` is exactly one memcomparable key. */
export function isMemcomparable(bytes: Uint8Array): boolean {
  // Reject the obvious cases first, because throwing is slow and this function is called for the bounds of all regions.
  if (bytes.length === 0 || bytes.length % ENCODED_GROUP_BYTES !== 0 || bytes[bytes.length - 1] === FULL_GROUP)
    return false
  try {
    return encodedLength(bytes) === bytes.length
  } catch {
    return false
  }
}

/**
 * Returns the first key whose memcomparable form is not below `bound`. `bound` may be any bytes; if it is
 * memcomparable, the result is the decoded key.
 */
export function firstKeyFrom(bound: Uint8Array): Uint8Array {
  let at = 0
  while (bound[at + GROUP_BYTES] === FULL_GROUP) at += ENCODED_GROUP_BYTES
  // Find how many bytes of the last group belong to the key. The keys that end in this group differ only in their
  // number of trailing zeros, and a key with more zeros has a higher marker.
  let used = GROUP_BYTES
  while (used > 0 && (bound[at + used - 1] ?? 0) === 0) used--
  const marked = GROUP_BYTES - (FULL_GROUP - (bound[at + GROUP_BYTES] ?? 0))
  const rest = Math.max(used, bound.length > at + ENCODED_GROUP_BYTES ? marked + 1 : marked)
  const key = new Uint8Array((at / ENCODED_GROUP_BYTES) * GROUP_BYTES + rest)
  for (let i = 0; i < key.length; i++) key[i] = bound[i + Math.floor(i / GROUP_BYTES)] ?? 0
  return key
}

/** Checks the groups of the first key in `encoded` and returns the offset after it. */
function encodedLength(encoded: Uint8Array): number {
  for (let at = 0; ; at += ENCODED_GROUP_BYTES) {
    if (at + ENCODED_GROUP_BYTES > encoded.length) {
      throw new WireError("malformed-key", "the last group is not complete", encoded.length, SUBJECT)
    }
    const marker = encoded[at + GROUP_BYTES] as number
    if (marker === FULL_GROUP) continue
    const padBytes = FULL_GROUP - marker
    if (padBytes > GROUP_BYTES) {
      throw new WireError("malformed-key", `${marker} is no group marker`, at + GROUP_BYTES, SUBJECT)
    }
    for (let i = GROUP_BYTES - padBytes; i < GROUP_BYTES; i++) {
      if (encoded[at + i] !== 0) throw new WireError("malformed-key", "padding is not zero", at + i, SUBJECT)
    }
    return at + ENCODED_GROUP_BYTES
  }
}

function decodeGroups(encoded: Uint8Array, end: number, allocate = ownBytes): Uint8Array {
  const padBytes = FULL_GROUP - (encoded[end - 1] as number)
  const out = allocate((end / ENCODED_GROUP_BYTES) * GROUP_BYTES - padBytes)
  copyDecoded(encoded, 0, out.length, out, 0)
  return out
}
