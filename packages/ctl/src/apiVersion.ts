/** Finds the API version of the stores, which PD does not know. */
import { readApiVersion } from "@reefkv/client"
import type { ApiVersion } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { pdApi, root } from "./root.ts"

/**
 * Asks the stores' status ports first. They listen on loopback by default, so they are often unreachable from the
 * operator's machine. The fallback is to ask on the client ports, where TiKV stores report their version only if it is
 * V2. If no store answers, this fails, because a wrong guess would read the wrong keys.
 */
export const findApiVersion = Effect.gen(function* () {
  const { data, keyspace, pd: endpoints } = yield* root
  const version: ApiVersion | undefined =
    Option.isSome(keyspace) || Option.isSome(data)
      ? "V2"
      : ((yield* (yield* pdApi).apiVersion) ?? (yield* readApiVersion({ endpoints })))
  return version ?? "V1"
})
