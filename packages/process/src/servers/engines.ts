/** The choice of an engine in a server and on a command line. */
import { resolve } from "node:path"
import { type EngineChoice, loadEngine as loadChoice } from "@reefkv/client/internal/embedded"
import { expandHome } from "@reefkv/disk/internal"
import type { EngineFactory } from "@reefkv/engine"
import { engineKinds } from "@reefkv/engine/internal"
import { findEngine } from "@reefkv/engine/internal/findEngine"
import { Effect } from "effect"
import { Flag } from "effect/cli"
import { StartError } from "../settings/command.ts"

export type { EngineKind } from "@reefkv/engine/internal"

/** Takes the name of a built-in engine, the path or package name of a module, or a factory. */
export const loadEngine = (choice: EngineChoice): Effect.Effect<EngineFactory, StartError> =>
  Effect.mapError(loadChoice(choice), ({ message }) => new StartError({ message }))

/** For the first line of a log, so that a swapped engine is visible. */
export const engineText = (name: string, directory: string): Effect.Effect<string, StartError> =>
  Effect.map(loadEngine(name), ({ durable }) =>
    durable ? `the engine ${name}, in ${resolve(expandHome(directory))}` : `the engine ${name}, which keeps no files`
  )

/** `--engine`. Its value is a built-in name or an absolute path, so it can be passed to other processes. */
export const engineFlag = (aboutDefault = ""): Flag.Flag<string> =>
  Flag.String("engine").pipe(
    Flag.withMetavar([...engineKinds, "MODULE"].join("|")),
    Flag.withDescription(`The storage engine. MODULE is the path or package of your own${aboutDefault}`),
    Flag.mapTryCatch(
      (name) => findEngine(name),
      (error) => `${engineKinds.map((kind) => `"${kind}"`).join(" | ")} or a module, but ${(error as Error).message}`
    )
  )

/** For a program without Effect that starts stores. Resolves to a value like that of `engineFlag`, once the engine has been loaded. */
export const checkEngine = async (name: string, { mustBeDurable = false } = {}): Promise<string> => {
  const { durable } = await Effect.runPromise(loadEngine(name))
  if (mustBeDurable && !durable) throw new Error(`expected a durable engine, got ${name}`)
  return findEngine(name)
}
