/** The API version of the stores. PD does not know it. */
import { readApiVersion } from "@reefkv/client"
import type { ApiVersion } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { pdApi, root } from "./root.ts"

/**
 * Status ports listen on loopback by default, so often none answers on the operator's machine. Then the stores are asked on the
 * ports for clients, where those of TiKV name only V2. If no store answers, this fails: a guess would read other keys.
 */
export const findApiVersion = Effect.gen(function* () {
  const { data, keyspace, pd: endpoints } = yield* root
  const version: ApiVersion | undefined =
    Option.isSome(keyspace) || Option.isSome(data)
      ? "V2"
      : ((yield* (yield* pdApi).apiVersion) ?? (yield* readApiVersion({ endpoints })))
  return version ?? "V1"
})
