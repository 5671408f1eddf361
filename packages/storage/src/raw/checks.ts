/**
 * Validates raw requests before anything is read or written. Each check returns an error text, or undefined if the
 * request is valid. The text becomes the response's `error` rather than a region error, because asking another store
 * would not help. Source: wire contract 4.2, 4.3; tikv `Storage::check_api_version`.
 */
import type { WriteCommand } from "@reefkv/core"
import { type ApiVersion, EMPTY, kvrpcpb, otherVersionAdvice, printable, splitKeyspace } from "@reefkv/wire"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { checkKeySize } from "../command/sizeLimits.ts"
import type { Refused } from "../region/Walk.ts"

export type DataFamily = WriteCommand["cf"]

const requestApis: ReadonlyMap<number, ApiVersion> = new Map([
  [kvrpcpb.APIVersion.V1, "V1"],
  [kvrpcpb.APIVersion.V1TTL, "V1TTL"],
  [kvrpcpb.APIVersion.V2, "V2"]
])

/**
 * Checks the request's API version. V1TTL and DUAL stores also accept V1 requests, whose clients do not know those
 * versions. Clients detect the store's version from the words "this store serves …" in the error. A DUAL store calls
 * itself V1 there, because clients of older releases use transactions only with V1.
 */
export const checkApi = (config: StorageConfig, context: kvrpcpb.Context | undefined): string | undefined => {
  const sent = context?.apiVersion ?? kvrpcpb.APIVersion.V1
  const asked = requestApis.get(sent)
  const { apiVersion } = config
  if (asked === apiVersion || (asked === "V1" && apiVersion !== "V2")) return undefined
  if (asked === "V1TTL" && apiVersion === "DUAL") return undefined
  return `Api version in request does not match with TiKV storage: this store serves ${apiVersion === "DUAL" ? "V1 (dual)" : apiVersion}, the request is ${asked ?? `unknown version ${sent}`}. ${otherVersionAdvice(config.apiVersion)}`
}

/** Returns the column family for raw requests that name none. */
export const usualFamily = (api: ApiVersion): DataFamily => (api === "DUAL" ? "raw" : "default")

/**
 * Returns the column family for the name in a request, or undefined if this API version has no such family. With DUAL,
 * raw requests never get a column family of transactions.
 */
export const familyOf = (config: StorageConfig, cf: string): DataFamily | undefined => {
  const { apiVersion } = config
  if (cf === "") return usualFamily(apiVersion)
  if (apiVersion === "V2") return undefined
  if (cf === "default") return usualFamily(apiVersion)
  if (cf !== "lock" && cf !== "write") return undefined
  return apiVersion === "DUAL" ? `raw_${cf}` : cf
}

const unknownFamily = (config: StorageConfig, cf: string): string =>
  config.apiVersion === "V2"
    ? `invalid cf name: ${JSON.stringify(cf)}; API V2 has only the unnamed one`
    : `invalid cf name: ${JSON.stringify(cf)}; expected default, lock or write`

/**
 * Returns the request's column family, or a refusal if its API version or family name is invalid. `wrong` is the result
 * of the caller's other checks, and also causes a refusal.
 */
export const acceptRequest = (
  config: StorageConfig,
  request: { readonly context: kvrpcpb.Context | undefined; readonly cf: string },
  wrong: string | undefined
): DataFamily | Refused => {
  const wrongApi = checkApi(config, request.context)
  if (wrongApi !== undefined) return { refused: wrongApi }
  const cf = familyOf(config, request.cf)
  if (cf === undefined) return { refused: unknownFamily(config, request.cf) }
  return wrong === undefined ? cf : { refused: wrong }
}

/** Builds the pair that carries a refusal, for replies that have no `error` field. Source: tikv `extract_kv_pairs`. */
export const refusedPair = ({ refused }: Refused): kvrpcpb.KvPair => ({
  error: kvrpcpb.KeyError.create({ abort: refused }),
  key: EMPTY,
  value: EMPTY,
  commitTs: 0n
})

/**
 * Validates a key that is read or written. Range bounds are validated separately. The empty key is valid in V1 and
 * V1TTL, but not in V2, because it lacks the mode byte. Source: tikv `Storage::check_api_version`,
 * `ApiV2::parse_key_mode`.
 */
export const checkKey = (
  config: StorageConfig,
  context: kvrpcpb.Context | undefined,
  key: Uint8Array
): string | undefined => {
  return checkKeySize(config, key) ?? (config.apiVersion === "V2" ? checkKeyspace(context, key) : undefined)
}

/**
 * Validates a TTL in seconds, where 0 means none. The TTL is limited so that the expiry time fits into the stored form.
 */
export const checkTtl = (config: StorageConfig, ttl: number): string | undefined => {
  if (ttl === 0) return undefined
  if (config.apiVersion === "V1") return ttlDisabled
  return ttl > TTL_SECONDS_MAX ? `the ttl of ${ttl} s is over the limit of ${TTL_SECONDS_MAX} s` : undefined
}
/**
 * The largest TTL, a hundred thousand years. That exceeds any real need, and keeps expiry times well within the exact
 * integers.
 */
const TTL_SECONDS_MAX = 100_000 * 366 * 86_400
export const ttlDisabled = "ttl is not enabled, but get put request with ttl"

/**
 * Checks a key for API V2. It must have the raw mode byte, and must be in the request's keyspace if the request names
 * one.
 */
export const checkKeyspace = (context: kvrpcpb.Context | undefined, key: Uint8Array): string | undefined => {
  const split = splitKeyspace(key)
  if (split === undefined || split.mode !== "raw") {
    return `invalid key mode: ${key.length === 0 ? "the empty key" : printable(key)} does not start with 'r' and a keyspace id, as raw keys of API V2 do`
  }
  const named = context?.keyspace
  if (named?.case === "keyspaceId" && named.value !== split.keyspaceId) {
    return `invalid key mode: ${printable(key)} is in keyspace ${split.keyspaceId}, the request names keyspace ${named.value}`
  }
  return undefined
}
