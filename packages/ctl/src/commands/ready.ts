/** `ready [address]`: whether one process can do its work. For health checks, and to wait during an upgrade. */
import { terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { makePdApi } from "../PdApi.ts"
import { print, root } from "../root.ts"

export const ready = Command.make(
  "ready",
  {
    address: Argument.String("address").pipe(
      Argument.withDescription("The status address of a store, or the address of a scheduler; default: --pd"),
      Argument.optional
    )
  },
  Effect.fnUntraced(function* ({ address }) {
    const { pd } = yield* root
    const { readiness } = yield* Option.isSome(address)
      ? makePdApi(address.value, "is a store's status port or a scheduler there?")
      : makePdApi(pd)
    const { ready, reasons = [] } = yield* readiness
    yield* print({ ready, reasons }, () => (ready ? "ready" : `not ready: ${terminalLine(reasons.join("; "))}`))
    if (!ready) return yield* new CtlError({ message: "" })
  })
).pipe(
  Command.withDescription(
    "Whether a process can do its work, for health checks. Exits with 0 if it can, 1 if not, 3 without an answer"
  ),
  Command.withExamples([{ command: "ctl ready 10.0.0.1:20180", description: "A store, by its status address" }])
)
