/** Opens the files of a store or a scheduler for a server, in which a stalled sync must not hold up the event loop. */
import type { Engine, EngineError, EngineFactory, RaftLog, StoreFiles } from "@reefkv/engine"
import { BlockingSyncs } from "@reefkv/engine/internal"
import { Layer } from "effect"

export const layerServerFiles = (
  factory: EngineFactory,
  files: StoreFiles
): Layer.Layer<Engine | RaftLog, EngineError> =>
  Layer.provide(factory.layer(files), Layer.succeed(BlockingSyncs, false))
