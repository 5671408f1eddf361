/** RawGet reads one key. It answers `not_found` if the key is absent or has expired. */
import { EMPTY, kvrpcpb, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { acceptRequest, checkKey } from "./checks.ts"
import { liveValue, toStoredKey } from "./entries.ts"

export const rawGet: Command<kvrpcpb.RawGetRequest, kvrpcpb.RawGetResponse> = {
  method: services.Tikv.methods.RawGet,
  needs: ({ key }) => ({ right: "read", keys: [key] }),
  regionError: (regionError) => kvrpcpb.RawGetResponse.create({ regionError }),
  refused: (error) => kvrpcpb.RawGetResponse.create({ error }),
  plan: (request, env, reservation) => {
    const { config } = env
    const cf = acceptRequest(config, request, checkKey(config, request.context, request.key))
    if (typeof cf !== "string") {
      return { type: "answer", reply: kvrpcpb.RawGetResponse.create({ error: cf.refused }) }
    }
    const key = toStoredKey(config.apiVersion, request.key)
    return {
      type: "read",
      keys: [key],
      reply: (view) => {
        const live = liveValue(config.apiVersion, view.get(cf, key), env.nowSeconds())
        reservation?.take(live?.value.length ?? 0)
        return { regionError: undefined, error: "", value: live?.value ?? EMPTY, notFound: live === undefined }
      }
    }
  }
}
