/** Flags that do nothing in a combination get a warning. A refusal would break scripts that pass them without harm. */
import { Console, Effect, Option } from "effect"

/** `flags` has the values by their names. A switch is given if it is true. */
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
    // Variables may be set for other commands.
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
