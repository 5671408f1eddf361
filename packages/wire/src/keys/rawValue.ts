/**
 * The stored form of raw values: the user's value, followed by fields that depend on the API version.
 *
 *   V1       value
 *   V1TTL    value, expiry in seconds since the epoch as eight big-endian bytes (0: never)
 *   DUAL     as V1TTL
 *   V2       value, expiry as in V1TTL if flag bit 0 is set, one byte of flags
 *
 * Source: TiKV's `api_version` component.
 */
import { WireError } from "../codec/WireError.ts"
import type { ApiVersion } from "./codec.ts"

const EXPIRY_BYTES = 8
const FLAG_HAS_EXPIRY = 1
const SUBJECT = "raw value"

export interface RawValue {
  /** The user's value. After decoding it may be a view into the stored bytes. */
  readonly value: Uint8Array
  /** The value expires at this time, in seconds since the epoch; 0 if it never expires. */
  readonly expirySeconds: number
}

/** Encodes a value for storage. Throws WireError if the expiry is invalid, or not 0 in V1. */
export function encodeRawValue(api: ApiVersion, value: Uint8Array, expirySeconds = 0): Uint8Array {
  if (!(Number.isSafeInteger(expirySeconds) && expirySeconds >= 0)) {
    throw new WireError("out-of-range", `${expirySeconds} is no expiry`, -1, SUBJECT)
  }
  if (api === "V1") {
    if (expirySeconds !== 0) throw new WireError("out-of-range", "V1 values do not expire", -1, SUBJECT)
    return value
  }
  const expiryBytes = api !== "V2" || expirySeconds !== 0 ? EXPIRY_BYTES : 0
  const out = new Uint8Array(value.length + expiryBytes + (api === "V2" ? 1 : 0))
  out.set(value)
  // Write byte by byte. A DataView would need the array's `buffer`, which JavaScriptCore creates on demand at a high
  // cost.
  let rest = expirySeconds
  for (let at = value.length + expiryBytes - 1; rest > 0; at--) {
    out[at] = rest % 256
    rest = Math.floor(rest / 256)
  }
  if (api === "V2") out[out.length - 1] = expiryBytes > 0 ? FLAG_HAS_EXPIRY : 0
  return out
}

/**
 * JavaScriptCore creates arrays up to this length without a `buffer`. The first view of such an array takes three times
 * as long as a copy.
 */
const SHORT_BYTES_MAX = 1000
const firstBytes = (bytes: Uint8Array, end: number): Uint8Array =>
  bytes.length <= SHORT_BYTES_MAX ? bytes.slice(0, end) : bytes.subarray(0, end)

/** Decodes a stored value. Throws WireError if it is too short or has unknown flags. */
export function decodeRawValue(api: ApiVersion, stored: Uint8Array): RawValue {
  if (api === "V1") return { value: stored, expirySeconds: 0 }
  const end = rawValueEnd(api, stored, 0, stored.length)
  return { value: firstBytes(stored, end), expirySeconds: rawExpiry(stored, end, stored.length) }
}

/**
 * Returns the offset at which the user's value ends within the stored value `bytes[start..end)`. Throws WireError if
 * the stored value is too short or has unknown flags.
 */
export function rawValueEnd(api: ApiVersion, bytes: Uint8Array, start: number, end: number): number {
  if (api === "V1") return end
  let valueEnd = end
  if (api === "V2") {
    if (end === start) throw new WireError("malformed-key", "no flag byte", 0, SUBJECT)
    const flags = bytes[--valueEnd] as number
    if ((flags & ~FLAG_HAS_EXPIRY) !== 0)
      throw new WireError("malformed-key", `unknown flags ${flags}`, valueEnd - start, SUBJECT)
    if ((flags & FLAG_HAS_EXPIRY) === 0) return valueEnd
  }
  valueEnd -= EXPIRY_BYTES
  if (valueEnd < start) throw new WireError("malformed-key", "too short to hold an expiry", end - start, SUBJECT)
  return valueEnd
}

/** The expiry between `rawValueEnd` and the end of the stored value, or 0 if there is none. Throws WireError if it is too large. */
export function rawExpiry(bytes: Uint8Array, valueEnd: number, end: number): number {
  if (end - valueEnd < EXPIRY_BYTES) return 0
  let expirySeconds = 0
  for (let at = valueEnd; at < valueEnd + EXPIRY_BYTES; at++)
    expirySeconds = expirySeconds * 256 + (bytes[at] as number)
  if (!Number.isSafeInteger(expirySeconds))
    throw new WireError("unsafe-integer", "expiry above 2^53 - 1", valueEnd, SUBJECT)
  return expirySeconds
}

/** True if a value with this expiry has expired at `nowSeconds`. */
export function isExpired(expirySeconds: number, nowSeconds: number): boolean {
  return expirySeconds !== 0 && expirySeconds <= nowSeconds
}

/** Remaining time to live at `nowSeconds`; 0 for a value without expiry. */
export function ttlSeconds(expirySeconds: number, nowSeconds: number): number {
  return expirySeconds === 0 ? 0 : Math.max(expirySeconds - nowSeconds, 0)
}
