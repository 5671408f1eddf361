/** KvBatchGet: a pair for each key that exists, in the order of the request. A locked key has a pair with an error. */
import { kvrpcpb, regionError, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { FoundPairs } from "../mvcc/FoundPairs.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { readerOfKeys } from "../mvcc/PagedReader.ts"
import { findKey, type MvccRead, readOf } from "../mvcc/read.ts"
import { PageFill } from "../region/PageFill.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { failedPairs, refusalOfRead } from "./checks.ts"

const { BatchGetResponse, KvPair } = kvrpcpb

export const kvBatchGet: Command<kvrpcpb.BatchGetRequest, kvrpcpb.BatchGetResponse> = {
  method: services.Tikv.methods.KvBatchGet,
  needs: ({ keys }) => ({ right: "read", keys }),
  regionError: (error) => BatchGetResponse.create({ regionError: error }),
  refused: (abort) => BatchGetResponse.create(failedPairs(kvrpcpb.KeyError.create({ abort }))),
  plan: ({ context, keys: users, needCommitTs, page, version }, env, reservation) => {
    const refusal = refusalOfRead(env, context, users, version)
    if (refusal !== undefined) return { type: "answer", reply: BatchGetResponse.create(failedPairs(refusal)) }
    const keys = users.map(mvccKey)
    return {
      type: "read",
      readTs: version,
      keys: keys.map(({ stored }) => stored),
      reply: (view) => {
        const reader = readerOfKeys(view, keys)
        const fill = new PageFill(page)
        const reply = new FoundPairs(new ReplyBudget(env.config.replyMaxBytes, reservation), fill)
        let read: MvccRead | undefined
        const add = (key: MvccKey): boolean => {
          read ??= readOf(context, version, needCommitTs)
          const found = findKey(reader, key, read)
          if (found === undefined) return true
          const commitTs = needCommitTs ? found.commitTs : 0n
          return "value" in found
            ? reply.add({ error: undefined, key: key.user, value: found.value, commitTs })
            : reply.addPut(view, key, found.write, commitTs)
        }
        const addError = (error: kvrpcpb.KeyError) => reply.add(KvPair.create({ error }))
        const stoppedAt = keys.findIndex((key) => !orKeyError(() => add(key), addError))
        reply.readValues(view)
        const { lastKey, pairs, refusal: tooLarge } = reply
        if (tooLarge !== undefined)
          return BatchGetResponse.create({ regionError: regionError.otherRegionError(tooLarge.refused) })
        if (!fill.isFull) return BatchGetResponse.create({ pairs })
        const last = lastKey === undefined ? stoppedAt : keys.indexOf(lastKey)
        return BatchGetResponse.create({ pairs, cut: { keys: last < 0 ? keys.length : last + 1 } })
      }
    }
  }
}
