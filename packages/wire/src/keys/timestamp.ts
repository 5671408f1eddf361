/**
 * Versioned keys: a memcomparable key followed by a timestamp. The newest version of a key sorts first.
 *
 * For this order the timestamp is stored as the eight big-endian bytes of its complement. The key must be memcomparable,
 * otherwise versions of different keys could be mixed in the order.
 */
import { WireError } from "../codec/WireError.ts"
import { partOfBytes } from "./bytes.ts"
import { encodeMemcomparable } from "./memcomparable.ts"

export const TIMESTAMP_BYTES = 8
/** The highest timestamp. A seek to a key with it finds the key's newest version. */
export const TIMESTAMP_MAX = 0xffff_ffff_ffff_ffffn

const LOGICAL_BITS = 18n

/** A timestamp of the scheduler: milliseconds since the epoch, and a counter within the millisecond. */
export function composeTimestamp(physicalMs: number, logical: number): bigint {
  return (BigInt(physicalMs) << LOGICAL_BITS) | BigInt(logical)
}

/** The milliseconds of a timestamp. */
export function physicalMsOf(ts: bigint): number {
  return Number(ts >> LOGICAL_BITS)
}

/** `key` followed by `ts`, as stored in the default and write column families. */
export function appendTimestamp(key: Uint8Array, ts: bigint): Uint8Array {
  const out = new Uint8Array(key.length + TIMESTAMP_BYTES)
  out.set(key)
  putTimestamp(out, key.length, ts)
  return out
}

/** The memcomparable form of a user key followed by `ts`, in one allocation. */
export function encodeVersionedKey(userKey: Uint8Array, ts: bigint): Uint8Array {
  const out = encodeMemcomparable(userKey, TIMESTAMP_BYTES)
  putTimestamp(out, out.length - TIMESTAMP_BYTES, ts)
  return out
}

/** The part of a versioned key before its timestamp, as a view. */
export function keyOfVersioned(versioned: Uint8Array): Uint8Array {
  return partOfBytes(versioned, 0, timestampAt(versioned))
}

// The complement is taken byte by byte, because arithmetic on bigints of 64 bits is slow.
const readBytes = new Uint8Array(TIMESTAMP_BYTES)
const readWord = new DataView(readBytes.buffer)

/** The timestamp at the end of a versioned key. */
export function timestampOf(versioned: Uint8Array): bigint {
  const at = timestampAt(versioned)
  for (let i = 0; i < TIMESTAMP_BYTES; i++) readBytes[i] = ~(versioned[at + i] as number)
  return readWord.getBigUint64(0)
}

/** Caches the last written timestamp and its bytes, because all keys of a commit get the same timestamp. */
let lastTs = 0n
const lastBytes = new Uint8Array(TIMESTAMP_BYTES)
const lastWord = new DataView(lastBytes.buffer)

export function putTimestamp(out: Uint8Array, at: number, ts: bigint): void {
  if (ts !== lastTs) {
    if (ts < 0n || ts > TIMESTAMP_MAX) throw new WireError("out-of-range", `${ts} is no timestamp`, -1, "versioned key")
    lastWord.setBigUint64(0, ts)
    lastTs = ts
  }
  for (let i = 0; i < TIMESTAMP_BYTES; i++) out[at + i] = ~(lastBytes[i] as number)
}

function timestampAt(versioned: Uint8Array): number {
  const at = versioned.length - TIMESTAMP_BYTES
  if (at < 0) throw new WireError("malformed-key", "too short to end in a timestamp", versioned.length, "versioned key")
  return at
}
