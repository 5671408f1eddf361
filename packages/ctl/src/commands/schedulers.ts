/** `schedulers`, `pause <name>`, `resume <name>`. */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { pdApi, print } from "../root.ts"
import { table } from "../table.ts"

const name = Argument.String("name").pipe(
  Argument.withDescription("The name of the balancer, as `ctl schedulers` lists it")
)

const checkName = Effect.fnUntraced(function* (name: string) {
  // `ctl schedulers` also lists the patrol, but the patrol cannot be paused separately.
  if (name === "patrol") {
    return yield* new CtlError({
      message: "the patrol stops only with all scheduling: `ctl config halt-scheduling true`"
    })
  }
  if (name === "merge-checker") {
    return yield* new CtlError({
      message: "merges stop with `ctl config merge-schedule-limit 0`, and resume when it is set to 8"
    })
  }
  const known = (yield* (yield* pdApi).schedulers).map((one) => one.name)
  if (!known.includes(name)) {
    return yield* new CtlError({
      message: `there is no scheduler ${JSON.stringify(name)}; expected one of ${known.join(", ")}`
    })
  }
})

export const schedulers = Command.make(
  "schedulers",
  {},
  Effect.fnUntraced(function* () {
    const all = yield* (yield* pdApi).schedulers
    yield* print(all, () =>
      table(
        ["NAME", "STATE", "LAST RESULT"],
        all.map(({ diagnostic, enabled, name }) => [name, enabled ? "on" : "paused", diagnostic])
      )
    )
  })
).pipe(
  Command.withDescription("List the balancers and the checkers that repair the cluster, and show why each one is idle")
)

export const pause = Command.make(
  "pause",
  { name },
  Effect.fnUntraced(function* ({ name }) {
    yield* checkName(name)
    yield* (yield* pdApi).disableScheduler(name)
    yield* print({ name, enabled: false }, () => `${name} is paused until \`ctl resume ${name}\``)
  })
).pipe(Command.withDescription("Pause a balancer. It stays paused after a restart"))

export const resume = Command.make(
  "resume",
  { name },
  Effect.fnUntraced(function* ({ name }) {
    yield* checkName(name)
    yield* (yield* pdApi).enableScheduler(name)
    yield* print({ name, enabled: true }, () => `${name} runs again`)
  })
).pipe(Command.withDescription("Resume a paused balancer"))
