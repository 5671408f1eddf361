/**
 * Opens the files of a store or a scheduler with non-blocking syncs, so that a stalled disk does not block the server's
 * event loop.
 */
import { accessSync, constants } from "node:fs"
import { dirname } from "node:path"
import type { Engine, EngineError, EngineFactory, RaftLog, StoreFiles } from "@reefkv/engine"
import { BlockingSyncs } from "@reefkv/engine"
import { Layer } from "effect"

export const layerServerFiles = (
  factory: EngineFactory,
  files: StoreFiles
): Layer.Layer<Engine | RaftLog, EngineError> =>
  Layer.provide(factory.layer(files), Layer.succeed(BlockingSyncs, false))

/** True if the process may write in the directory, or create it. */
export const isWritable = (directory: string): boolean => {
  try {
    accessSync(directory, constants.W_OK)
    return true
  } catch (error) {
    const parent = dirname(directory)
    return (error as NodeJS.ErrnoException).code === "ENOENT" && parent !== directory && isWritable(parent)
  }
}
