/** Opens the data directory of a stopped store, to look into its files. No store is started. */
import { engineOfDirectory } from "@reefkv/embedded"
import { refuseOutdated } from "@reefkv/embedded/tools"
import { Effect, Layer } from "effect"
import { StartError } from "../settings/command.ts"
import { loadEngine } from "./engines.ts"

/**
 * Opens the engine and the Raft log in `directory`, with the engine that wrote them. Fails if a store has the directory
 * open. Also fails if the directory needs an upgrade.
 */
export const layerStoppedStore = (directory: string) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const name = yield* Effect.mapError(engineOfDirectory(directory), ({ message }) => new StartError({ message }))
      if (name === undefined) {
        return yield* new StartError({ message: `${directory}: this is not the data directory of a store` })
      }
      const engine = yield* loadEngine(name)
      yield* refuseOutdated(directory)
      return engine.layer({ directory })
    })
  )
