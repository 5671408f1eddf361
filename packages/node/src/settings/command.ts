/**
 * The command line of a process with a table of configuration keys: `--config FILE` and one flag per key. Reads the
 * file and the environment, decodes the values and passes them to `run`. Invalid values are printed, and the process
 * exits with 2.
 */

import { expandHome } from "@reefkv/base"
import {
  type Adjustment,
  ConfigProblems,
  decodeAndAdjust,
  envName,
  keyName,
  type Table,
  type Values
} from "@reefkv/server"
import { textOfFile } from "@reefkv/wire"
import { Effect, FileSystem, Option, Schema } from "effect"
import { Command, Flag } from "effect/cli"
import { fileProblem } from "./fileProblem.ts"
import { textFlag } from "./textFlag.ts"

/** An error that the administrator can fix. It is printed without a stack trace. */
export class StartError extends Schema.TaggedError<StartError>()("StartError", { message: Schema.String }) {}

/** The text and the source of each key that is set, by the key's name. */
export type WrittenKeys = Effect.Success<ReturnType<typeof decodeAndAdjust>>["written"]

/** Short names of flags, by the names of their keys. */
type Aliases = Readonly<Record<string, string>>

const keyFlags = (table: Table, aliases: Aliases): Record<string, Flag.Flag<Option.Option<string>>> => {
  const flags: Record<string, Flag.Flag<Option.Option<string>>> = {}
  for (const [section, keys] of Object.entries(table)) {
    for (const [key, spec] of Object.entries(keys)) {
      const name = keyName(section, key)
      const alias = aliases[name]
      const flag: Flag.Flag<string> = spec.isSwitch ? Flag.map(Flag.Boolean(name), String) : Flag.String(name)
      flags[name] = (alias === undefined ? flag : Flag.withAlias(flag, alias)).pipe(
        Flag.withDescription(
          `${spec.doc} The value is ${spec.expects}. The default is ${spec.defaultText || "empty"}. The environment variable is ${envName(section, key)}`
        ),
        Flag.optional
      )
    }
  }
  return flags
}

const engineKey = "storage.engine"

/**
 * Defines `--engine` as a separate flag rather than an alias of `--storage.engine`. The command line library would not
 * notice if a flag and its alias were given different values.
 */
const engineFlag = (table: Table): Record<string, Flag.Flag<Option.Option<string>>> =>
  table["storage"]?.["engine"] === undefined
    ? {}
    : { engine: textFlag("engine").pipe(Flag.withDescription(`The same as --${engineKey}`), Flag.optional) }

/** Makes the command. `env` is the environment of the process, which the app passes in. */
export const configCommand = <T extends Table, E, R>(
  name: string,
  description: string,
  table: T,
  env: Readonly<Record<string, string | undefined>>,
  run: (values: Values<T>, adjustments: ReadonlyArray<Adjustment>, written: WrittenKeys) => Effect.Effect<void, E, R>,
  aliases: Aliases = {}
) =>
  Command.make(
    name,
    {
      config: textFlag("config").pipe(
        Flag.withDescription("Read the configuration from this TOML file"),
        Flag.optional
      ),
      keys: { ...engineFlag(table), ...keyFlags(table, aliases) }
    },
    Effect.fnUntraced(function* ({ config, keys }) {
      const given: Record<string, string> = {}
      for (const [flagName, value] of Object.entries(keys)) {
        if (Option.isSome(value)) given[flagName] = value.value
      }
      const { engine, ...flags } = given
      if (engine !== undefined) {
        const other = flags[engineKey] ?? engine
        if (other !== engine) {
          const problem = `--engine is "${engine}", but --${engineKey} is "${other}": give only one of them`
          return yield* new ConfigProblems({ problems: [problem] })
        }
        flags[engineKey] = engine
      }
      const toml = Option.isSome(config) ? { path: config.value, text: yield* readToml(config.value) } : undefined
      const { adjustments, values, written } = yield* decodeAndAdjust(table, { toml, env, flags })
      yield* run(values, adjustments, written)
    })
  ).pipe(Command.withDescription(description))

export const readToml = Effect.fnUntraced(function* (path: string) {
  const refused = (problem: string, { mayPass = false } = {}) =>
    new ConfigProblems({ problems: [`${path}: ${problem}`], mayPass })
  const files = yield* FileSystem.FileSystem
  const bytes = yield* Effect.mapError(files.readFile(expandHome(path)), (error) =>
    refused(`cannot be read: ${fileProblem(error)}`, { mayPass: true })
  )
  return yield* Effect.try({ try: () => textOfFile(bytes), catch: (error) => refused((error as Error).message) })
})
