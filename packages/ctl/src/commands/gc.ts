/** `gc`: moves the safe point of garbage collection. */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { txnClient } from "../client.ts"
import { countFlag } from "../countFlag.ts"
import { print } from "../root.ts"

const minuteMs = 60_000
const historyMinutes = 10

export const gc = Command.make(
  "gc",
  {
    keepMinutes: countFlag("keep-minutes", 0).pipe(
      Flag.withDescription("Older versions of transactional data are deleted, and older transactions ended"),
      Flag.withDefault(historyMinutes)
    )
  },
  Effect.fnUntraced(function* ({ keepMinutes }) {
    const safePoint = yield* (yield* txnClient).collectGarbage({ historyMs: keepMinutes * minuteMs })
    yield* print(
      { safe_point: String(safePoint) },
      () => `the safe point is ${safePoint}; the stores delete what only older reads can see`
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription("Delete old versions of transactional data"),
  Command.withExamples([{ command: "ctl gc --keep-minutes 60", description: "Keep the history of the last hour" }])
)
