/** RawBatchGet returns a pair for each key that exists, in the order of the request. */
import { type kvrpcpb, pairBytes, regionError, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { PageFill } from "../region/PageFill.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { acceptRequest, checkKey, refusedPair } from "./checks.ts"
import { liveValue, toStoredKey } from "./entries.ts"

/**
 * The number of values that are read before the size of the reply is checked. Reading all values at once could exhaust
 * the memory.
 */
const valuesAtOnce = 64

export const rawBatchGet: Command<kvrpcpb.RawBatchGetRequest, kvrpcpb.RawBatchGetResponse> = {
  method: services.Tikv.methods.RawBatchGet,
  needs: ({ keys }) => ({ right: "read", keys }),
  regionError: (error) => ({ regionError: error, pairs: [], cut: undefined }),
  refused: (refused) => ({ regionError: undefined, pairs: [refusedPair({ refused })], cut: undefined }),
  plan: (request, env, reservation) => {
    const { config } = env
    let wrongKey: string | undefined
    for (const key of request.keys) wrongKey ??= checkKey(config, request.context, key)
    const cf = acceptRequest(config, request, wrongKey)
    if (typeof cf !== "string") return { type: "answer", reply: rawBatchGet.refused(cf.refused) }
    const keys = request.keys.map((key) => toStoredKey(config.apiVersion, key))
    return {
      type: "read",
      keys,
      reply: (view) => {
        const nowSeconds = env.nowSeconds()
        const budget = new ReplyBudget(config.replyMaxBytes, reservation)
        const fill = new PageFill(request.page)
        const pairs: Array<kvrpcpb.KvPair> = []
        let stored: ReadonlyArray<Uint8Array | undefined> = []
        for (let i = 0; i < keys.length; i++) {
          if (i % valuesAtOnce === 0) stored = view.getMany(cf, keys.slice(i, i + valuesAtOnce))
          const live = liveValue(config.apiVersion, stored[i % valuesAtOnce], nowSeconds)
          const key = request.keys[i]
          if (live === undefined || key === undefined) continue
          if (!budget.take(key, live.value))
            return rawBatchGet.regionError(regionError.otherRegionError(budget.refusal.refused))
          const pair = { error: undefined, key, value: live.value, commitTs: 0n }
          pairs.push(pair)
          fill.add(pairBytes(pair))
          if (fill.isFull) return { regionError: undefined, pairs, cut: { keys: i + 1 } }
        }
        return { regionError: undefined, pairs, cut: undefined }
      }
    }
  }
}
