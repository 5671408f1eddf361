/** `config`, `config <name> <value>`: the scheduler's settings, without a restart. */
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { pdApi, print } from "../root.ts"
import { table } from "../table.ts"

const isGroup = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** `{ schedule: { "max-snapshot-count": 64 } }` → `["schedule.max-snapshot-count", 64]` */
const flat = (settings: Readonly<Record<string, unknown>>): ReadonlyArray<readonly [string, unknown]> =>
  Object.entries(settings).flatMap(
    ([name, value]): Array<readonly [string, unknown]> =>
      isGroup(value) ? Object.entries(value).map(([key, one]) => [`${name}.${key}`, one]) : [[name, value]]
  )

/** The keys whose names in a file differ from PD's by more than a unit. */
const pdNames: Readonly<Record<string, string>> = {
  "max-store-down": "max-store-down-time",
  "patrol-interval": "patrol-region-interval",
  "patrol-batch": "patrol-region-worker-batch",
  "use-joint-consensus": "enable-joint-consensus"
}

/** `asked` may be the name that the setting has in a file, where all are in the section `schedule`. */
const isNamed = (known: string, asked: string): boolean => {
  const bare = asked.replace(/^schedule\./, "")
  return known === asked || [bare, `${bare}-ms`, pdNames[bare] ?? bare].some((one) => known.endsWith(`.${one}`))
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value))

/** `3` and `true` are a number and a boolean; anything else, like `30m`, is a text. */
const valueOf = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

export const config = Command.make(
  "config",
  {
    name: Argument.String("name").pipe(Argument.withDescription("Only this setting"), Argument.optional),
    value: Argument.String("value").pipe(
      Argument.withDescription("Its new value: 3, true, 30m, 10MiB"),
      Argument.optional
    )
  },
  Effect.fnUntraced(function* ({ name, value }) {
    const api = yield* pdApi
    if (Option.isSome(name) && Option.isSome(value)) {
      const said = yield* api.changeSetting(name.value, valueOf(value.value))
      yield* print({ name: name.value, value: valueOf(value.value), message: said }, () => said)
      return
    }
    const all = flat(yield* api.settings)
    const asked = Option.isNone(name) ? all : all.filter(([known]) => isNamed(known, name.value))
    if (asked.length === 0 && Option.isSome(name)) {
      return yield* new CtlError({ message: `there is no setting ${JSON.stringify(name.value)}; ctl config lists all` })
    }
    yield* print(Object.fromEntries(asked), () =>
      table(
        ["SETTING", "VALUE"],
        asked.map(([key, one]) => [key, textOf(one)])
      )
    )
  })
).pipe(
  Command.withDescription("Show the scheduler's settings, or change one at once and for good"),
  Command.withExamples([{ command: "ctl config max-store-down-time 10m", description: "Replace dead stores earlier" }])
)
