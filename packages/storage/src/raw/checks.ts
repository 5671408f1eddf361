/**
 * What a raw request may not be, decided before anything is read or written. Each check returns the refusal's text, or
 * undefined when there is nothing to refuse. These become the response's `error`, not a region error: asking another
 * store would not help. Source: wire contract 4.2, 4.3; tikv `Storage::check_api_version`.
 */
import type { WriteCommand } from "@reefkv/core"
import { type ApiVersion, EMPTY, kvrpcpb, otherVersionAdvice, printable, splitKeyspace } from "@reefkv/wire"
import { checkKeySize } from "../region/sizeLimits.ts"
import type { Refused } from "../region/Walk.ts"
import type { StorageConfig } from "../StorageConfig.ts"

export type DataFamily = WriteCommand["cf"]

const requestApis: ReadonlyMap<number, ApiVersion> = new Map([
  [kvrpcpb.APIVersion.V1, "V1"],
  [kvrpcpb.APIVersion.V1TTL, "V1TTL"],
  [kvrpcpb.APIVersion.V2, "V2"]
])

/**
 * V1TTL and DUAL stores answer V1 clients, which do not know of them. Clients find out the version from "this store serves …";
 * those of older releases use transactions only if that is V1.
 */
export const checkApi = (config: StorageConfig, context: kvrpcpb.Context | undefined): string | undefined => {
  const sent = context?.apiVersion ?? kvrpcpb.APIVersion.V1
  const asked = requestApis.get(sent)
  const { apiVersion } = config
  if (asked === apiVersion || (asked === "V1" && apiVersion !== "V2")) return undefined
  if (asked === "V1TTL" && apiVersion === "DUAL") return undefined
  return `Api version in request does not match with TiKV storage: this store serves ${apiVersion === "DUAL" ? "V1 (dual)" : apiVersion}, the request is ${asked ?? `unknown version ${sent}`}. ${otherVersionAdvice(config.apiVersion)}`
}

/** The column family of raw requests that name none. */
export const usualFamily = (api: ApiVersion): DataFamily => (api === "DUAL" ? "raw" : "default")

/** The column family a request names, or undefined for a name this API does not have. With DUAL none is one of transactions. */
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

/** The column family to work on, unless the API version, the family's name, or `wrong` refuses the request. */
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

/** How a reply of pairs, which has no `error` field, refuses a request. Source: tikv `extract_kv_pairs`. */
export const refusedPair = ({ refused }: Refused): kvrpcpb.KvPair => ({
  error: kvrpcpb.KeyError.create({ abort: refused }),
  key: EMPTY,
  value: EMPTY,
  commitTs: 0n
})

/**
 * For keys that are read or written; bounds of ranges are checked with the range. The empty key is a key like any other in
 * V1 and V1TTL; in V2 it lacks the mode byte. Source: tikv `Storage::check_api_version`, `ApiV2::parse_key_mode`.
 */
export const checkKey = (
  config: StorageConfig,
  context: kvrpcpb.Context | undefined,
  key: Uint8Array
): string | undefined => {
  return checkKeySize(config, key) ?? (config.apiVersion === "V2" ? checkKeyspace(context, key) : undefined)
}

/** `ttl` in seconds, 0 for none. The sum with today must stay a number that the stored form can hold. */
export const checkTtl = (config: StorageConfig, ttl: number): string | undefined => {
  if (ttl === 0) return undefined
  if (config.apiVersion === "V1") return ttlDisabled
  return ttl > TTL_SECONDS_MAX ? `the ttl of ${ttl} s is over the limit of ${TTL_SECONDS_MAX} s` : undefined
}
/** A hundred thousand years: above any meant value, far below where seconds stop being exact. */
const TTL_SECONDS_MAX = 100_000 * 366 * 86_400
export const ttlDisabled = "ttl is not enabled, but get put request with ttl"

/** V2: the key must carry the raw mode byte and, when the request names its keyspace, that keyspace. */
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
