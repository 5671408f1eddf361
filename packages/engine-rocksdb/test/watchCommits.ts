import { spyOn } from "bun:test"
import { MemTableStack } from "@reefkv/engine"
import { Effect } from "effect"

/**
 * Returns an effect that ends when RocksDB has all earlier writes of the engine that was written last, and fails if
 * RocksDB refuses them. A sync would only wait for the journal.
 */
export const watchCommits = Effect.acquireRelease(
  Effect.sync(() => spyOn(MemTableStack.prototype, "admit")),
  (admit) => Effect.sync(() => admit.mockRestore())
).pipe(Effect.map((admit) => Effect.suspend(() => admit.mock.contexts.at(-1).flush())))
