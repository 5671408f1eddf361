/** MvccGetByKey: see mvcc/describeKey.ts. */
import { kvrpcpb, regionError, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { describeKey } from "../mvcc/describeKey.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { refusalOf } from "./checks.ts"

const { MvccGetByKeyResponse } = kvrpcpb

export const mvccGetByKey: Command<kvrpcpb.MvccGetByKeyRequest, kvrpcpb.MvccGetByKeyResponse> = {
  method: services.Tikv.methods.MvccGetByKey,
  needs: ({ key }) => ({ right: "read", keys: [key] }),
  regionError: (error) => MvccGetByKeyResponse.create({ regionError: error }),
  refused: (error) => MvccGetByKeyResponse.create({ error }),
  plan: ({ context, key: user }, { config }, reservation) => {
    const refusal = refusalOf(config, context, [user])
    if (refusal !== undefined) return { type: "answer", reply: MvccGetByKeyResponse.create({ error: refusal.abort }) }
    const key = mvccKey(user)
    return {
      type: "read",
      keys: [key.stored],
      reply: (view) => {
        const budget = new ReplyBudget(config.replyMaxBytes, reservation)
        const info = describeKey(new MvccReader(view), key, budget)
        return info === undefined
          ? MvccGetByKeyResponse.create({ regionError: regionError.otherRegionError(budget.refusal.refused) })
          : MvccGetByKeyResponse.create({ info })
      }
    }
  }
}
