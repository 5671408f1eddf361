/**
 * RawBatchPut writes several pairs atomically. `ttls` is empty, or has one TTL for all pairs, or has one TTL for each
 * pair. The deprecated field `ttl` is ignored, as in TiKV.
 */
import { type kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { checkValue } from "../command/sizeLimits.ts"
import { acceptRequest, checkKey, checkTtl } from "./checks.ts"
import { putEntry } from "./entries.ts"
import { planWrites, refusedWrite, writeRefused, writeRegionError } from "./planWrites.ts"

export const rawBatchPut: Command<kvrpcpb.RawBatchPutRequest, kvrpcpb.RawBatchPutResponse> = {
  method: services.Tikv.methods.RawBatchPut,
  needs: ({ pairs }) => ({ right: "write", keys: pairs.map(({ key }) => key) }),
  regionError: writeRegionError,
  refused: writeRefused,
  plan: (request, env) => {
    const { config } = env
    const { context, pairs, ttls } = request
    let wrong: string | undefined
    if (ttls.length > 1 && ttls.length !== pairs.length) {
      wrong = `the request has ${pairs.length} pairs and ${ttls.length} ttls; expected none, one for all, or one for each`
    }
    for (const ttl of ttls) wrong ??= checkTtl(config, ttl)
    for (const { key, value } of pairs) wrong ??= checkKey(config, context, key) ?? checkValue(config, value)
    const cf = acceptRequest(config, request, wrong)
    if (typeof cf !== "string") return refusedWrite(cf.refused)
    const ttlOf = (i: number): number => ttls[ttls.length === 1 ? 0 : i] ?? 0
    const regionId = context?.regionId ?? 0
    const writes = pairs.map(({ key, value }, i) => putEntry(env, cf, key, value, ttlOf(i), regionId))
    return planWrites(writes, request.forCas)
  }
}
