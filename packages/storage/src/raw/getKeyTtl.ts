/** RawGetKeyTTL returns the seconds until a value expires, or 0 if it never expires. */
import { kvrpcpb, services, ttlSeconds } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { acceptRequest, checkKey, ttlDisabled } from "./checks.ts"
import { liveValue, toStoredKey } from "./entries.ts"

export const rawGetKeyTtl: Command<kvrpcpb.RawGetKeyTTLRequest, kvrpcpb.RawGetKeyTTLResponse> = {
  method: services.Tikv.methods.RawGetKeyTTL,
  needs: ({ key }) => ({ right: "read", keys: [key] }),
  regionError: (regionError) => kvrpcpb.RawGetKeyTTLResponse.create({ regionError }),
  refused: (error) => kvrpcpb.RawGetKeyTTLResponse.create({ error }),
  plan: (request, env) => {
    const { config } = env
    const noTtl = config.apiVersion === "V1" ? ttlDisabled : undefined
    const cf = acceptRequest(config, request, checkKey(config, request.context, request.key) ?? noTtl)
    if (typeof cf !== "string") {
      return { type: "answer", reply: kvrpcpb.RawGetKeyTTLResponse.create({ error: cf.refused }) }
    }
    const key = toStoredKey(config.apiVersion, request.key)
    return {
      type: "read",
      keys: [key],
      reply: (view) => {
        // Read the clock only once. Otherwise a value in its last second could be found alive and then get a TTL of 0,
        // which means that it never expires.
        const nowSeconds = env.nowSeconds()
        const live = liveValue(config.apiVersion, view.get(cf, key), nowSeconds)
        const ttl = live === undefined ? 0 : ttlSeconds(live.expirySeconds, nowSeconds)
        return { regionError: undefined, error: "", ttl, notFound: live === undefined }
      }
    }
  }
}
