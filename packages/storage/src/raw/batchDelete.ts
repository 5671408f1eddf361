/** RawBatchDelete deletes several keys atomically. */
import { type kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { acceptRequest, checkKey } from "./checks.ts"
import { deleteEntry } from "./entries.ts"
import { planWrites, refusedWrite, writeRefused, writeRegionError } from "./planWrites.ts"

export const rawBatchDelete: Command<kvrpcpb.RawBatchDeleteRequest, kvrpcpb.RawBatchDeleteResponse> = {
  method: services.Tikv.methods.RawBatchDelete,
  needs: ({ keys }) => ({ right: "write", keys }),
  regionError: writeRegionError,
  refused: writeRefused,
  plan: (request, env) => {
    let wrong: string | undefined
    for (const key of request.keys) wrong ??= checkKey(env.config, request.context, key)
    const cf = acceptRequest(env.config, request, wrong)
    if (typeof cf !== "string") return refusedWrite(cf.refused)
    const writes = request.keys.map((key) => deleteEntry(env, cf, key))
    return planWrites(writes, request.forCas)
  }
}
