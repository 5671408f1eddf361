/** KvBatchGet: a pair for each key that exists, in the order of the request. A locked key has a pair with an error. */
import { kvrpcpb, pairBytes, regionError, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { readerOfKeys } from "../mvcc/PagedReader.ts"
import { readKey, readOf } from "../mvcc/read.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { failedPairs, refusalOfRead } from "./checks.ts"

const { BatchGetResponse, KvPair } = kvrpcpb

export const kvBatchGet: Command<kvrpcpb.BatchGetRequest, kvrpcpb.BatchGetResponse> = {
  method: services.Tikv.methods.KvBatchGet,
  needs: ({ keys }) => ({ right: "read", keys }),
  regionError: (error) => BatchGetResponse.create({ regionError: error }),
  refused: (abort) => BatchGetResponse.create(failedPairs(kvrpcpb.KeyError.create({ abort }))),
  plan: ({ context, keys: users, needCommitTs, version }, env) => {
    const refusal = refusalOfRead(env, context, users, version)
    if (refusal !== undefined) return { type: "answer", reply: BatchGetResponse.create(failedPairs(refusal)) }
    const keys = users.map(mvccKey)
    return {
      type: "read",
      readTs: version,
      keys: keys.map(({ stored }) => stored),
      reply: (view) => {
        const reader = readerOfKeys(view, keys)
        const budget = new ReplyBudget(env.config.replyMaxBytes)
        const pairs: Array<kvrpcpb.KvPair> = []
        for (const key of keys) {
          const pair = orKeyError(
            () => {
              const found = readKey(reader, key, readOf(context, version, needCommitTs))
              if (found === undefined) return undefined
              return {
                error: undefined,
                key: key.user,
                value: found.value,
                commitTs: needCommitTs ? found.commitTs : 0n
              }
            },
            (error) => KvPair.create({ error })
          )
          if (pair === undefined) continue
          if (!budget.takeBytes(pairBytes(pair))) {
            return BatchGetResponse.create({ regionError: regionError.otherRegionError(budget.refusal.refused) })
          }
          pairs.push(pair)
        }
        return BatchGetResponse.create({ pairs })
      }
    }
  }
}
