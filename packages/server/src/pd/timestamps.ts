/**
 * Timestamp methods besides the Tso stream: GetMinTS, and the external timestamp, at which TiDB servers read if a user
 * sets it. TiDB asks for the external timestamp in every `SHOW VARIABLES`; 0 means that it was never set. Source: pd
 * `server/grpc_service.go`, `server/server.go` SetExternalTS.
 */

import type { Binding } from "@reefkv/rpc"
import { schedulerError } from "@reefkv/scheduler"
import { pdpb, services } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { type PdContext, pdUnary } from "./pdCall.ts"

/** The key of the record that holds the external timestamp, as decimal text. */
const RECORD_KEY = "external-timestamp"

export const timestampBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { methods } = services.PD
  const { scheduler } = pd
  // Serializes SetExternalTimestamp calls, because each call checks the stored timestamp before it writes.
  const oneAtATime = Semaphore.makeUnsafe(1)
  const external = Effect.map(scheduler.getRecord(RECORD_KEY), (record) =>
    record === undefined ? 0n : BigInt(new TextDecoder().decode(record))
  )
  return [
    // GetMinTS is the minimum of the current timestamps of all allocators. There is only one allocator, so it is simply
    // a new timestamp.
    pdUnary(pd, methods.GetMinTS, () =>
      Effect.map(scheduler.tso(1), ({ logical, physical }) => ({ timestamp: { physical, logical, suffixBits: 0 } }))
    ),
    pdUnary(pd, methods.RaiseTimestamps, ({ timestamp }) =>
      Effect.as(scheduler.raiseTimestamps?.(timestamp) ?? schedulerError("refused", "timestamps cannot be raised"), {})
    ),
    pdUnary(pd, methods.GetExternalTimestamp, () => Effect.map(external, (timestamp) => ({ timestamp }))),
    pdUnary(pd, methods.SetExternalTimestamp, ({ timestamp }) =>
      oneAtATime.withPermit(
        Effect.gen(function* () {
          const refuse = (message: string) => schedulerError("refused", message, pdpb.ErrorType.INVALID_VALUE)
          const { logical, physical } = yield* scheduler.tso(1)
          const now = (BigInt(physical) << 18n) | BigInt(logical)
          if (timestamp > now)
            return yield* refuse(`the external timestamp ${timestamp} is above the current one, ${now}`)
          const before = yield* external
          if (timestamp <= before)
            return yield* refuse(`the external timestamp must be greater than ${before}, got ${timestamp}`)
          yield* scheduler.putRecord(RECORD_KEY, new TextEncoder().encode(timestamp.toString()))
          return {}
        })
      )
    )
  ]
}
