/**
 * KvDeleteRange deletes a range of keys with all their versions and locks. Transactions that use the range get no
 * error, but watches of the range fail.
 */

import { compareBytes, kvrpcpb, services, toRegionBound } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { storedEnd } from "../command/roundedBounds.ts"
import { checkBoundSizes } from "../command/sizeLimits.ts"
import { refusalOf } from "./checks.ts"

const { DeleteRangeResponse } = kvrpcpb
const families = ["default", "lock", "write"] as const

export const kvDeleteRange: Command<kvrpcpb.DeleteRangeRequest, kvrpcpb.DeleteRangeResponse> = {
  method: services.Tikv.methods.KvDeleteRange,
  needs: (request) => ({ right: "write", ranges: [askedRange(request)] }),
  regionError: (regionError) => DeleteRangeResponse.create({ regionError }),
  refused: (error) => DeleteRangeResponse.create({ error }),
  plan: ({ context, endKey, notifyOnly, startKey }, env) => {
    const { config } = env
    const answer = (error: string) => ({ type: "answer", reply: DeleteRangeResponse.create({ error }) }) as const
    const refusal = refusalOf(config, context, [])
    if (refusal !== undefined) return answer(refusal.abort)
    const tooLarge = checkBoundSizes(config, startKey, endKey)
    if (tooLarge !== undefined) return answer(tooLarge)
    const order = endKey.length === 0 ? -1 : compareBytes(startKey, endKey)
    if (order > 0) return answer("invalid range: the start key is after the end key")
    if (order === 0 || notifyOnly) return answer("")
    const start = toRegionBound(config.apiVersion, "txn", startKey)
    const end = storedEnd(env, context, endKey)
    return {
      type: "write",
      writes: families.map((cf) => ({ type: "deleteRange", cf, start, end })),
      reply: DeleteRangeResponse.create()
    }
  }
}
