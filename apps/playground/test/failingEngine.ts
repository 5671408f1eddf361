/** An engine in memory that fails at the first large batch, when the data set is loaded. */
import { type DataEngineFactory, EngineError } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"

export const engineFactory: DataEngineFactory = {
  kind: "failing",
  durable: false,
  openEngine: () =>
    Effect.map(
      Effect.sync(() => makeMemoryEngine()),
      (engine) => ({
        ...engine,
        write: (batch, options) =>
          batch.byteLength > 2_000
            ? Effect.fail(new EngineError({ reason: "io", message: "this batch does not fit" }))
            : engine.write(batch, options)
      })
    )
}
