/** The API version of the stores. PD does not know it. */
import { makeNetworkClient } from "@reefkv/client"
import type { ApiVersion } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { pdApi, root } from "./root.ts"

/** The command itself then says why the stores do not answer. */
const probeMs = 2_000

/** A store of ReefKV names its version when it refuses a request of another one. V1 stands for V1TTL too. */
const probe = Effect.gen(function* () {
  const { pd: endpoints } = yield* root
  const { raw } = yield* makeNetworkClient({ endpoints, apiVersion: "V1" })
  yield* raw.get("x", { timeoutMs: probeMs })
}).pipe(
  Effect.scoped,
  Effect.match({
    onSuccess: (): ApiVersion => "V1",
    onFailure: ({ message }): ApiVersion => (message.includes("serves V2") ? "V2" : "V1")
  })
)

/** Status ports listen on loopback by default, so often none answers on the operator's machine. */
export const findApiVersion = Effect.gen(function* () {
  if (Option.isSome((yield* root).keyspace)) return "V2" satisfies ApiVersion
  return (yield* (yield* pdApi).apiVersion) ?? (yield* probe)
})
