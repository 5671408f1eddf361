/**
 * KvBufferBatchGet reads back the writes that a pipelined transaction has flushed. It returns a pair for each flushed
 * key, with an empty value for a deleted key.
 */
import { kvrpcpb, regionError, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { readFlushed } from "../mvcc/flush.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { MvccTxn } from "../mvcc/MvccTxn.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { refusalOf } from "./checks.ts"

const { BufferBatchGetResponse, KvPair } = kvrpcpb

export const kvBufferBatchGet: Command<kvrpcpb.BufferBatchGetRequest, kvrpcpb.BufferBatchGetResponse> = {
  method: services.Tikv.methods.KvBufferBatchGet,
  needs: ({ keys }) => ({ right: "read", keys }),
  regionError: (error) => BufferBatchGetResponse.create({ regionError: error }),
  refused: (abort) => BufferBatchGetResponse.create({ error: kvrpcpb.KeyError.create({ abort }) }),
  plan: ({ context, keys: users, version }, { config }, reservation) => {
    const refusal = refusalOf(config, context, users)
    if (refusal !== undefined) return { type: "answer", reply: BufferBatchGetResponse.create({ error: refusal }) }
    const keys = users.map(mvccKey)
    return {
      type: "read",
      keys: keys.map(({ stored }) => stored),
      reply: (view) => {
        const txn = new MvccTxn(new MvccReader(view), version)
        const budget = new ReplyBudget(config.replyMaxBytes, reservation)
        const pairs: Array<kvrpcpb.KvPair> = []
        for (const key of keys) {
          const value = readFlushed(txn, key)
          if (value === undefined) continue
          if (!budget.take(key.user, value)) {
            return BufferBatchGetResponse.create({ regionError: regionError.otherRegionError(budget.refusal.refused) })
          }
          pairs.push(KvPair.create({ key: key.user, value }))
        }
        return BufferBatchGetResponse.create({ pairs })
      }
    }
  }
}
