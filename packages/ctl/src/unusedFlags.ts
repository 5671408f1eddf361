/**
 * Warns about flags that have no effect in the given combination. An error instead would break scripts that pass such
 * flags harmlessly.
 */
import { Console, Effect, Option } from "effect"

/**
 * Warns about each flag in `flags` that is set. `flags` maps flag names to values; a switch counts as set if it is
 * true.
 */
export const warnOfUnused = (
  why: string,
  flags: Readonly<Record<string, boolean | Option.Option<unknown>>>
): Effect.Effect<void> =>
  Effect.forEach(
    Object.entries(flags).filter(([, value]) => (typeof value === "boolean" ? value : Option.isSome(value))),
    ([name]) => Console.error(`warning: --${name} is not used ${why}`),
    { discard: true }
  )

export const usualAddress = "127.0.0.1:2379"

const secrets = ["ca", "cert", "key", "token"] as const
type RootFlags = { readonly pd: string } & Readonly<
  Record<"data" | "keyspace" | (typeof secrets)[number], Option.Option<string>>
>

export const warnOfRootFlags = Effect.fnUntraced(function* (flags: RootFlags) {
  const variable = (name: string) => process.env[`REEFKV_${name.toUpperCase()}`] || undefined
  if (Option.isSome(flags.data)) {
    // Do not warn about values from environment variables, which may be set for other commands.
    const given = Object.fromEntries(
      secrets.map((name) => [name, Option.getOrUndefined(flags[name]) !== variable(name)])
    )
    yield* warnOfUnused("with --data", {
      ...given,
      keyspace: flags.keyspace,
      pd: flags.pd !== (variable("pd") ?? usualAddress)
    })
  } else if (process.env["REEFKV_PD"] === "" && flags.pd === usualAddress) {
    yield* Console.error(`warning: REEFKV_PD is empty, so the address is ${usualAddress}`)
  }
})
