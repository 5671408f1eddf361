/** What TiKV refuses because of its API version, in its words. Source: tikv `src/storage/mod.rs`, `check_api_version`; `errors.rs`. */
import { hex, kvrpcpb } from "@reefkv/wire"
import type { AnyMethod, Behaviour, TikvVersion } from "./Behaviour.ts"

/** The commands that check, with their names in TiKV. */
const commands: Readonly<Record<string, string>> = {
  KvGet: "get",
  KvBatchGet: "batch_get",
  KvScan: "scan",
  KvPrewrite: "prewrite",
  KvPessimisticLock: "acquire_pessimistic_lock",
  KvDeleteRange: "delete_range",
  RawGet: "raw_get",
  RawBatchGet: "raw_batch_get",
  RawPut: "raw_put",
  RawBatchPut: "raw_batch_put",
  RawDelete: "raw_delete",
  RawBatchDelete: "raw_batch_delete",
  RawDeleteRange: "raw_delete_range",
  RawScan: "raw_scan",
  RawGetKeyTTL: "raw_get_key_ttl",
  RawCompareAndSwap: "raw_compare_and_swap",
  RawChecksum: "raw_checksum"
}
const debugNames = { V1: "V1", V1TTL: "V1ttl", V2: "V2" }

/** Rust's `Debug` and `Display` of an error. */
interface Refusal {
  readonly debug: string
  readonly display: string
}

const keysOf = (request): ReadonlyArray<Uint8Array> =>
  request.keys ?? (request.mutations ?? request.pairs)?.map(({ key }) => key) ?? (request.key ? [request.key] : [])

const rangesOf = (request): ReadonlyArray<readonly [Uint8Array, Uint8Array]> =>
  (request.ranges ?? (request.startKey ? [request] : [])).map(({ endKey, startKey }) =>
    request.reverse ? [endKey, startKey] : [startKey, endKey]
  )

const refusalOf = (served: TikvVersion, cmd: string, request): Refusal | undefined => {
  const asked = ["V1", "V1ttl", "V2"][request.context?.apiVersion ?? 0] ?? "V1"
  const storage = debugNames[served]
  const isRaw = cmd.startsWith("raw")
  if (asked === "V1" && (served === "V1" || (served === "V1TTL" && isRaw))) return undefined
  if (served !== "V2" || !(asked === "V2" || (asked === "V1" && !isRaw))) {
    return {
      debug: `ApiVersionNotMatched { cmd: ${cmd}, storage_api_version: ${storage}, req_api_version: ${asked} }`,
      display: `Api version in request does not match with TiKV storage, cmd: ${cmd}, storage: ${storage}, request: ${asked}`
    }
  }
  // Source: tikv `components/api_version/src/api_v2.rs`, `parse_key_mode` and `parse_range_mode`. V1 is left to TiDB's keys.
  const prefixes = [...(asked === "V1" ? "mt" : isRaw ? "r" : "x")].map((letter) => letter.charCodeAt(0))
  const fits = (key: Uint8Array): boolean => prefixes.includes(key[0])
  const key = keysOf(request).find((one) => !fits(one))
  const range = rangesOf(request).find(
    ([start, end]) => !(fits(start) && (end[0] === start[0] || (end.length === 1 && end[0] === start[0] + 1)))
  )
  const upper = (bytes: Uint8Array): string => hex(bytes).toUpperCase()
  const bounds = range?.map((bound) => (bound.length === 0 ? "None" : `Some("${upper(bound)}")`)).join(", ")
  if (key === undefined && range === undefined) return undefined
  const [name, debug, display] = key
    ? ["InvalidKeyMode", `key: "${upper(key)}"`, `key: ${upper(key)}`]
    : ["InvalidKeyRangeMode", `range: (${bounds})`, `range: (${bounds})`]
  return {
    debug: `${name} { cmd: ${cmd}, storage_api_version: V2, ${debug} }`,
    display: `Key mode mismatched with the request mode, cmd: ${cmd}, storage: V2, ${display}`
  }
}

/** Source: tikv `src/server/service/kv.rs`, the `future_` function of each command; `errors.rs`, `extract_key_error`. */
const replyWith = ({ response }: AnyMethod, { debug, display }: Refusal): object => {
  const reply: Record<string, unknown> = response.create()
  const error = kvrpcpb.KeyError.create({ abort: `Error(${debug})` })
  if ("error" in reply) reply.error = typeof reply.error === "string" ? display : error
  if ("errors" in reply) reply.errors = [error]
  for (const list of ["pairs", "kvs"]) if (list in reply) reply[list] = [kvrpcpb.KvPair.create({ error })]
  return reply
}

export const apiVersions: Behaviour = (tikv) => ({
  calls: {
    every: (request, next, { method }) => {
      const cmd = commands[method.name]
      if (cmd === undefined) return next(request)
      const refusal = refusalOf(tikv.apiVersion, cmd, request)
      if (refusal !== undefined) return replyWith(method, refusal)
      if (tikv.apiVersion !== "V1") return next(request)
      // Source: tikv `src/storage/raw/store.rs`, `raw_get_key_ttl`.
      if (method.name === "RawGetKeyTTL") throw tikv.forbid("RawGetKeyTTL ends a TiKV store without TTLs")
      const { ttl = 0, ttls = [] } = request as Partial<kvrpcpb.RawBatchPutRequest>
      if (![ttl, ...ttls].some(Boolean)) return next(request)
      tikv.forbid(`a TTL without storage.enable-ttl, in ${method.name}`)
      return replyWith(method, { debug: "TtlNotEnabled", display: "ttl is not enabled, but get put request with ttl" })
    }
  }
})
