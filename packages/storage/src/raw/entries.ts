/**
 * Converts raw entries between the form in requests and the form in the engine. Stored keys are plain in V1 and
 * memcomparable in V2, and stored values carry their expiry time. An expired entry counts as absent, whether or not it
 * is still stored.
 */
import type { WriteCommand } from "@reefkv/core"
import {
  type ApiVersion,
  decodeMemcomparable,
  decodeRawValue,
  encodeRawValue,
  isExpired,
  type RawValue,
  type RegionId,
  toRegionKey
} from "@reefkv/wire"
import type { Environment } from "../command/Command.ts"
import type { DataFamily } from "./checks.ts"

/** A write of a single key. Range deletions are excluded, because they cannot be latched. */
export type EntryWrite = Exclude<WriteCommand, { readonly type: "deleteRange" }>

export const toStoredKey = (api: ApiVersion, key: Uint8Array): Uint8Array => toRegionKey(api, "raw", key)

/** Decodes a stored key. Throws WireError if it is not valid for this API version. */
export const fromStoredKey = (api: ApiVersion, key: Uint8Array): Uint8Array =>
  api === "V2" ? decodeMemcomparable(key) : key

/**
 * Decodes a stored value with its expiry time. Returns undefined if it is absent or has expired. Throws WireError if it
 * is malformed.
 */
export const liveValue = (
  api: ApiVersion,
  stored: Uint8Array | undefined,
  nowSeconds: number
): RawValue | undefined => {
  if (stored === undefined) return undefined
  const raw = decodeRawValue(api, stored)
  return isExpired(raw.expirySeconds, nowSeconds) ? undefined : raw
}

/**
 * Builds the write for a put. `ttl` is in seconds, and 0 means none. The absolute expiry time is computed here and
 * stored, so that every replica applies the same bytes, whatever its clock says.
 */
export const putEntry = (
  env: Environment,
  cf: DataFamily,
  key: Uint8Array,
  value: Uint8Array,
  ttl: number,
  regionId: RegionId
): EntryWrite => {
  const { apiVersion } = env.config
  const expirySeconds = ttl === 0 ? 0 : env.nowSeconds() + ttl
  if (ttl !== 0) env.expiries.onWrite(regionId, expirySeconds)
  return {
    type: "put",
    cf,
    key: toStoredKey(apiVersion, key),
    value: encodeRawValue(apiVersion, value, expirySeconds)
  }
}

export const deleteEntry = (env: Environment, cf: DataFamily, key: Uint8Array): EntryWrite => ({
  type: "delete",
  cf,
  key: toStoredKey(env.config.apiVersion, key)
})
