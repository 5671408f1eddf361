/** `gc`: moves the safe point of garbage collection. */

import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { txnClient } from "../client.ts"
import { countFlag } from "../flags.ts"
import { pdApi, print } from "../root.ts"
import { usageError } from "../unusedFlags.ts"
import { readSetting } from "./config.ts"

const minuteMs = 60_000

export const gc = Command.make(
  "gc",
  {
    keepMinutes: countFlag("keep-minutes", 0).pipe(
      Flag.withDescription(
        "Keep this many minutes of history. Older versions are deleted, and older transactions are aborted. The default is the cluster's gc-life-time"
      ),
      Flag.optional
    )
  },
  Effect.fnUntraced(function* ({ keepMinutes }) {
    const client = yield* txnClient
    const api = yield* pdApi
    const isAutomatic = (yield* api.gcMode).mode === "automatic"
    const configured = isAutomatic && Option.isNone(keepMinutes) ? yield* readSetting(api, "gc-life-time") : undefined
    const historyMs = Option.isSome(keepMinutes) ? keepMinutes.value * minuteMs : configured
    if (typeof historyMs !== "number") {
      return yield* usageError(
        "this cluster does not run GC by itself, so no gc-life-time says how much history it needs. Give --keep-minutes"
      )
    }
    // A client that advances the safe point takes over GC from the cluster. Hand GC back afterwards, so that this
    // command does not turn off automatic GC.
    const safePoint = yield* client
      .collectGarbage({ historyMs })
      .pipe(Effect.onExit(() => (isAutomatic ? api.forgetGcProgram : Effect.void)))
    const more = isAutomatic ? ". The cluster also does this by itself, after its gc-life-time" : ""
    yield* print(
      { safe_point: String(safePoint) },
      () =>
        `the safe point is ${safePoint}; the stores delete the versions that only reads before that timestamp can see${more}`
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription("Run GC now: delete old versions of transactional data"),
  Command.withExamples([
    { command: "ctl gc --keep-minutes 1", description: "Keep only the history of the last minute" }
  ])
)
