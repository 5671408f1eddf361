/**
 * `ready [address]`: checks whether one process is ready to serve. It is meant for health checks and for waiting during
 * an upgrade.
 */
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
      Argument.withDescription("The status address of a store, or the address of a scheduler. The default is --pd"),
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
    "Check whether a process is ready to serve. The exit code is 0 if it is ready, 1 if it is not, and 3 if it does not answer"
  ),
  Command.withExamples([{ command: "ctl ready 10.0.0.1:20180", description: "Check a store by its status address" }])
)
