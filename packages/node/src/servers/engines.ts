/** Selects and loads the storage engine of a server or a command. */

import { resolve } from "node:path"
import { expandHome } from "@reefkv/base"
import { type EngineChoice, loadEngine as loadChoice } from "@reefkv/embedded"
import type { EngineFactory } from "@reefkv/engine"
import { engineKinds, findEngine } from "@reefkv/engine"
import { ConfigProblems } from "@reefkv/server"
import { Effect } from "effect"
import { Flag } from "effect/cli"
import { StartError, type WrittenKeys } from "../settings/command.ts"
import { textFlag } from "../settings/textFlag.ts"

/** Loads an engine. `choice` is the name of a built-in engine, the path or package name of a module, or a factory. */
export const loadEngine = (choice: EngineChoice): Effect.Effect<EngineFactory, StartError> =>
  Effect.mapError(loadChoice(choice), ({ message }) => new StartError({ message }))

/**
 * Describes the engine and its directory for the first line of a log, so that an unintended change of the engine is
 * visible.
 */
export const engineText = (name: string, directory: string): Effect.Effect<string, StartError> =>
  Effect.map(loadEngine(name), ({ durable }) =>
    durable ? `the engine ${name}, in ${resolve(expandHome(directory))}` : `the engine ${name}, which keeps no files`
  )

/** The flag `--engine`. Its value is a built-in name or an absolute path, so it can be passed to other processes. */
export const engineFlag = (aboutDefault = ""): Flag.Flag<string> =>
  textFlag("engine").pipe(
    Flag.withMetavar([...engineKinds, "MODULE"].join("|")),
    Flag.withDescription(`The storage engine. MODULE is the path or package of your own${aboutDefault}`),
    Flag.mapTryCatch(
      (name) => findEngine(name),
      (error) => `${engineKinds.map((kind) => `"${kind}"`).join(" | ")} or a module, but ${(error as Error).message}`
    )
  )

/**
 * Checks that an engine can be loaded, for a program that starts stores without using Effect. Resolves to the engine's
 * built-in name or absolute path, like `engineFlag`.
 */
export const checkEngine = async (name: string, { mustBeDurable = false } = {}): Promise<string> => {
  const { durable } = await Effect.runPromise(loadEngine(name))
  if (mustBeDurable && !durable) throw new Error(`expected a durable engine, got ${name}`)
  return findEngine(name)
}

/**
 * Fails if the key `name` gives a data directory to an engine that keeps no files. A file may have the key's default,
 * because the example files list every default.
 */
export const refuseUnusedDirectory = Effect.fnUntraced(function* (
  engine: string,
  written: WrittenKeys,
  name: string,
  defaultText: string
) {
  const given = written.get(name)
  if (given === undefined || (given.isInFile && given.text === defaultText)) return
  if ((yield* loadEngine(engine)).durable) return
  const problem = `${name} (${given.where}) would be ignored, because the engine ${engine} keeps no files. Leave the directory out, or choose another engine`
  return yield* new ConfigProblems({ problems: [problem] })
})
