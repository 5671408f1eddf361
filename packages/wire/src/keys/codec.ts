/**
 * The forms of a key in requests and in region bounds.
 *
 * They depend on the API version and on whether the key is raw or transactional:
 *
 *   | API, mode    | in requests to a store | in region bounds, to and from PD  |
 *   | ------------ | ---------------------- | --------------------------------- |
 *   | V1 raw       | key                    | key                               |
 *   | V1TTL raw    | key                    | key                               |
 *   | DUAL raw     | key                    | key                               |
 *   | DUAL txn     | key                    | memcomparable(key)                |
 *   | V1 txn       | key                    | memcomparable(key)                |
 *   | V2 raw       | `r` + keyspace + key   | memcomparable(`r` + keyspace + key) |
 *   | V2 txn       | `x` + keyspace + key   | memcomparable(`x` + keyspace + key) |
 *
 * The keyspace is a three-byte big-endian id. In V1 raw and transactional keys share the same regions. A store uses
 * `toRegionKey` to check if a request's key is in its region. A client uses `KeyCodec`. Source: client-go
 * `internal/apicodec`.
 */
import { EMPTY } from "../codec/Reader.ts"
import { WireError } from "../codec/WireError.ts"
import { compareBytes, partOfBytes, startsWith } from "./bytes.ts"
import { decodeMemcomparable, encodeMemcomparable, firstKeyFrom } from "./memcomparable.ts"

/**
 * The API versions. V1TTL is V1 with an expiry time in raw values. DUAL combines the raw keys of V1TTL with the
 * transactions of V1, and stores the two separately. Clients send V1 in their requests for all three of V1, V1TTL and
 * DUAL.
 */
export const apiVersions = ["V1", "V1TTL", "V2", "DUAL"] as const
export type ApiVersion = (typeof apiVersions)[number]
export type KeyMode = "raw" | "txn"

/** The keyspace of V2 clients that do not set one. */
export const KEYSPACE_ID_DEFAULT = 0
export const KEYSPACE_ID_MAX = 0xffffff
/** The value of `Context.keyspace_id` from V1 clients, which have no keyspace. */
export const KEYSPACE_ID_NONE = 0xffffffff

const MODE_BYTE = { raw: 0x72, txn: 0x78 } as const
const PREFIX_BYTES = 4
const SUBJECT = "keyspace key"

/** A range `[start, end)` of keys in one form; an empty `end` is +∞. */
export interface KeyRange {
  readonly start: Uint8Array
  readonly end: Uint8Array
}

/** Converts a request's key to the form of region bounds. */
export function toRegionKey(api: ApiVersion, mode: KeyMode, requestKey: Uint8Array): Uint8Array {
  return isPlainInRegions(api, mode) ? requestKey : encodeMemcomparable(requestKey)
}

/** Converts a request's range bound to the form of region bounds. An empty bound (no limit) stays empty. */
export function toRegionBound(api: ApiVersion, mode: KeyMode, requestBound: Uint8Array): Uint8Array {
  return requestBound.length === 0 ? EMPTY : toRegionKey(api, mode, requestBound)
}

/**
 * Converts a region bound to the form of request keys. An empty bound stays empty. Throws WireError if the bound should
 * be memcomparable but is not. With DUAL, such a bound instead yields the first key that sorts after it.
 */
export function fromRegionBound(api: ApiVersion, mode: KeyMode, bound: Uint8Array): Uint8Array {
  if (bound.length === 0 || isPlainInRegions(api, mode)) return bound
  return api === "DUAL" ? firstKeyFrom(bound) : decodeMemcomparable(bound)
}

function isPlainInRegions(api: ApiVersion, mode: KeyMode): boolean {
  return api !== "V2" && mode === "raw"
}

/** The four-byte prefix of all V2 keys of a keyspace. */
export function keyspacePrefix(mode: KeyMode, keyspaceId: number): Uint8Array {
  if (!(keyspaceId >>> 0 === keyspaceId && keyspaceId <= KEYSPACE_ID_MAX)) {
    throw new WireError("out-of-range", `${keyspaceId} is no keyspace id`, -1, SUBJECT)
  }
  return Uint8Array.of(MODE_BYTE[mode], keyspaceId >>> 16, (keyspaceId >>> 8) & 0xff, keyspaceId & 0xff)
}

/** The end of a keyspace's range: its prefix plus one, as a big-endian number. */
export function keyspaceEnd(mode: KeyMode, keyspaceId: number): Uint8Array {
  const end = keyspacePrefix(mode, keyspaceId)
  const view = new DataView(end.buffer)
  view.setUint32(0, view.getUint32(0) + 1)
  return end
}

/** The mode, keyspace and user key of a V2 request key, or undefined if it has no V2 prefix. `key` is a view. */
export function splitKeyspace(
  requestKey: Uint8Array
): { readonly mode: KeyMode; readonly keyspaceId: number; readonly key: Uint8Array } | undefined {
  const mode = keyModeOf(requestKey)
  if (mode === undefined) return undefined
  const byte = (at: number): number => requestKey[at] as number
  return {
    mode,
    keyspaceId: (byte(1) << 16) | (byte(2) << 8) | byte(3),
    key: requestKey.subarray(PREFIX_BYTES)
  }
}

/**
 * Returns the mode of a V2 request key, or undefined if it has no V2 prefix. It allocates nothing, so it can check
 * every request.
 */
export function keyModeOf(requestKey: Uint8Array): KeyMode | undefined {
  if (requestKey.length < PREFIX_BYTES) return undefined
  const byte = requestKey[0]
  return byte === MODE_BYTE.raw ? "raw" : byte === MODE_BYTE.txn ? "txn" : undefined
}

/** Converts between a user's keys and the other two forms, for clients. All methods are pure. */
export interface KeyCodec {
  readonly api: ApiVersion
  readonly mode: KeyMode
  /** User key → request key. */
  encodeKey(key: Uint8Array): Uint8Array
  /** Request key → user key, a view. Throws WireError outside the keyspace. */
  decodeKey(requestKey: Uint8Array): Uint8Array
  /** User range → request range. An empty bound becomes the bound of the keyspace. */
  encodeRange(range: KeyRange): KeyRange
  /** User key → region key. */
  encodeRegionKey(key: Uint8Array): Uint8Array
  /** User range → region range. */
  encodeRegionRange(range: KeyRange): KeyRange
  /**
   * Region bounds → the part of the region inside this keyspace, as user keys. Throws WireError if the bounds are invalid
   * or the region is outside the keyspace.
   */
  decodeRegionRange(range: KeyRange): KeyRange
}

export function makeKeyCodec(api: ApiVersion, mode: KeyMode, keyspaceId: number = KEYSPACE_ID_DEFAULT): KeyCodec {
  if (api !== "V2") return plainKeyCodec(api, mode)
  return keyspaceKeyCodec(mode, keyspacePrefix(mode, keyspaceId), keyspaceEnd(mode, keyspaceId))
}

/** Creates a codec that spans all V2 keyspaces. Its user keys begin with the three bytes of the keyspace id. */
export function makeAllKeyspacesCodec(mode: KeyMode): KeyCodec {
  return keyspaceKeyCodec(mode, Uint8Array.of(MODE_BYTE[mode]), Uint8Array.of(MODE_BYTE[mode] + 1))
}

function plainKeyCodec(api: ApiVersion, mode: KeyMode): KeyCodec {
  return {
    api,
    mode,
    encodeKey: (key) => key,
    decodeKey: (key) => key,
    encodeRange: (range) => range,
    encodeRegionKey: (key) => toRegionKey(api, mode, key),
    encodeRegionRange: ({ start, end }) => ({
      start: toRegionBound(api, mode, start),
      end: toRegionBound(api, mode, end)
    }),
    decodeRegionRange: ({ start, end }) => {
      const range = { start: fromRegionBound(api, mode, start), end: fromRegionBound(api, mode, end) }
      if (api === "DUAL" && end.length > 0 && compareBytes(range.start, range.end) >= 0) {
        throw new WireError("malformed-key", "the region has room for raw keys only", 0, SUBJECT)
      }
      return range
    }
  }
}

function keyspaceKeyCodec(mode: KeyMode, prefix: Uint8Array, end: Uint8Array): KeyCodec {
  const prefixBytes = prefix.length
  const encodeKey = (key: Uint8Array): Uint8Array => {
    const out = new Uint8Array(prefixBytes + key.length)
    for (let at = 0; at < prefixBytes; at++) out[at] = prefix[at] as number
    out.set(key, prefixBytes)
    return out
  }
  const encodeRange = (range: KeyRange): KeyRange => ({
    start: encodeKey(range.start),
    end: range.end.length === 0 ? end : encodeKey(range.end)
  })
  return {
    api: "V2",
    mode,
    encodeKey,
    decodeKey: (requestKey) => {
      if (!startsWith(requestKey, prefix)) {
        throw new WireError("malformed-key", "the key is outside the client's keyspace", 0, SUBJECT)
      }
      return partOfBytes(requestKey, prefix.length)
    },
    encodeRange,
    encodeRegionKey: (key) => encodeMemcomparable(encodeKey(key)),
    encodeRegionRange: (range) => {
      const inRequests = encodeRange(range)
      return { start: encodeMemcomparable(inRequests.start), end: encodeMemcomparable(inRequests.end) }
    },
    decodeRegionRange: (range) => {
      const regionStart = fromRegionBound("V2", mode, range.start)
      const regionEnd = fromRegionBound("V2", mode, range.end)
      const before = regionEnd.length > 0 && compareBytes(regionEnd, prefix) <= 0
      if (before || compareBytes(regionStart, end) >= 0) {
        throw new WireError("malformed-key", "the region is outside the client's keyspace", 0, SUBJECT)
      }
      return {
        start: compareBytes(regionStart, prefix) <= 0 ? EMPTY : regionStart.subarray(prefix.length),
        end: regionEnd.length === 0 || compareBytes(regionEnd, end) >= 0 ? EMPTY : regionEnd.subarray(prefix.length)
      }
    }
  }
}
