/** Refuses flags that would have no effect in the given combination, because the user expects one. */
import { terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { CtlError } from "./CtlError.ts"

export const usageError = (message: string) => new CtlError({ message: terminalLine(message), exitCode: 2 })

/**
 * Fails with a usage error if any flag in `given` is set. `given` maps the names that the user types to their values; a
 * switch counts as set if it is true.
 */
export const refuseGiven = (
  why: string,
  given: Readonly<Record<string, boolean | Option.Option<unknown>>>
): Effect.Effect<void, CtlError> => {
  const found = Object.entries(given).find(([, value]) => (typeof value === "boolean" ? value : Option.isSome(value)))
  return found === undefined ? Effect.void : Effect.fail(usageError(`${found[0]} ${why}`))
}

export const usualAddress = "127.0.0.1:2379"

const secrets = ["ca", "cert", "key", "token"] as const
type RootFlags = { readonly pd: string } & Readonly<
  Record<"data" | "keyspace" | (typeof secrets)[number], Option.Option<string>>
>

/** Refuses the flags of a cluster beside `--data`. Their variables are accepted, because other commands may need them. */
export const checkRootFlags = (flags: RootFlags): Effect.Effect<void, CtlError> => {
  if (Option.isNone(flags.data)) return Effect.void
  const variable = (name: string) => process.env[`REEFKV_${name.toUpperCase()}`]
  return refuseGiven("is for a cluster, and cannot be used with --data", {
    "--pd": flags.pd !== (variable("pd") ?? usualAddress),
    "--keyspace": flags.keyspace,
    ...Object.fromEntries(secrets.map((name) => [`--${name}`, Option.getOrUndefined(flags[name]) !== variable(name)]))
  })
}
