/** The flags of all commands that take text. They refuse an empty value: see `emptyValues.ts` in `server/src/config`. */
import { emptyProblem, isRefusedAsEmpty } from "@reefkv/server"
import { Config } from "effect"
import { Flag } from "effect/cli"

/** `variable` names the environment variable that applies if the flag is not given. */
export const textFlag = (name: string, variable?: string): Flag.Flag<string> =>
  Flag.filter(
    variable === undefined ? Flag.String(name) : Flag.withFallbackConfig(Flag.String(name), Config.String(variable)),
    (text) => !isRefusedAsEmpty(name, text),
    () => `a value, but ${emptyProblem(variable === undefined ? `--${name}` : `--${name} or ${variable}`)}`
  )
