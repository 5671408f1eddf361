import { upgradeDirectory } from "@reefkv/embedded/tools"
import { Effect, Logger } from "effect"

/** Does what `ctl upgrade` does, for a test that opens a sample with an engine or a tool. Returns the directory. */
export const upgraded = (directory: string): Promise<string> =>
  upgradeDirectory(directory, { onProgress: () => Effect.void }).pipe(
    Effect.as(directory),
    Effect.provide(Logger.layer([])),
    Effect.runPromise
  )
