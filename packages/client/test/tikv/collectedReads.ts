/**
 * TiKV answers a read below the safe point with what is left. Here the collection is always complete: a version is left only if a read
 * at the safe point sees it too. Source: tikv `src/storage/txn/actions/gc.rs`; client-go `tikv/kv.go`, `CheckVisibility`.
 */
import { equalBytes, kvrpcpb, mapKey } from "@reefkv/wire"
import type { Behaviour, Call } from "./Behaviour.ts"

type Read = Pick<kvrpcpb.GetRequest, "context" | "version">

export const collectedReads: Behaviour = (tikv) => {
  const left = async (
    { context, keyOnly, version }: Read & { readonly keyOnly?: boolean },
    pairs: Array<kvrpcpb.KvPair>,
    { storeId }: Call
  ) => {
    if (version >= tikv.gcSafePoint || pairs.length === 0) return { pairs }
    const keys = pairs.flatMap(({ error, key }) => (error ? [] : [key]))
    const request = kvrpcpb.BatchGetRequest.create({ context, keys, version: tikv.gcSafePoint })
    const { pairs: found, regionError } = await tikv.direct("KvBatchGet", request, storeId)
    if (regionError) return { pairs: [], regionError }
    const values = new Map(found.map(({ key, value }) => [mapKey(key), value]))
    const isLeft = ({ error, key, value }: kvrpcpb.KvPair): boolean => {
      const kept = values.get(mapKey(key))
      return error !== undefined || (kept !== undefined && (keyOnly === true || equalBytes(kept, value)))
    }
    return { pairs: pairs.filter(isLeft) }
  }
  const onPairs = async (request, next, call: Call) => {
    const reply = await next(request)
    return { ...reply, ...(await left(request, reply.pairs, call)) }
  }
  return {
    calls: {
      KvBatchGet: onPairs,
      KvScan: onPairs,
      KvGet: async (request, next, call) => {
        const reply = await next(request)
        if (reply.notFound || reply.error || reply.regionError) return reply
        const pair = kvrpcpb.KvPair.create({ key: request.key, value: reply.value })
        const { pairs, regionError } = await left(request, [pair], call)
        return pairs.length > 0 ? reply : kvrpcpb.GetResponse.create({ regionError, notFound: !regionError })
      }
    }
  }
}
