/** RawPut, with a time to live in seconds where the API version stores one. */
import { type kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { checkValue } from "../command/sizeLimits.ts"
import { acceptRequest, checkKey, checkTtl } from "./checks.ts"
import { putEntry } from "./entries.ts"
import { planWrites, refusedWrite, writeRefused, writeRegionError } from "./planWrites.ts"

export const rawPut: Command<kvrpcpb.RawPutRequest, kvrpcpb.RawPutResponse> = {
  method: services.Tikv.methods.RawPut,
  needs: ({ key }) => ({ right: "write", keys: [key] }),
  regionError: writeRegionError,
  refused: writeRefused,
  plan: (request, env) => {
    const { config } = env
    const { context, key, ttl, value } = request
    const wrong = checkKey(config, context, key) ?? checkValue(config, value) ?? checkTtl(config, ttl)
    const cf = acceptRequest(config, request, wrong)
    if (typeof cf !== "string") return refusedWrite(cf.refused)
    return planWrites([putEntry(env, cf, key, value, ttl, context?.regionId ?? 0)], request.forCas)
  }
}
