/**
 * Repeats the engine's page check after it has failed. A record in the engine exists from the first failure until a
 * check passes, so that the failure is not forgotten at a restart.
 */
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { Effect } from "effect"

const recordKey = /* @__PURE__ */ new TextEncoder().encode("store/failed-page-check")

/**
 * True if a failed page check is recorded. An unreadable record counts as present, which only costs one extra check.
 */
export const hasFailedPageCheck = (engine: EngineService): boolean => {
  try {
    return engine.latest.get("raft", recordKey) !== undefined
  } catch (error) {
    if (error instanceof EngineError) return true
    throw error
  }
}

export const savePageCheck = (engine: EngineService, result: "failed" | "passed"): Effect.Effect<void> =>
  Effect.suspend(() => {
    if ((result === "failed") === hasFailedPageCheck(engine)) return Effect.void
    const batch = new WriteBatch()
    if (result === "failed") batch.put("raft", recordKey, new Uint8Array(0))
    else batch.delete("raft", recordKey)
    // Only log a failed write, because a store that cannot write must still report the result of the check.
    return Effect.catch(engine.write(batch, { sync: true }), ({ message }) =>
      Effect.logWarning(`the result of the page integrity check could not be saved: ${message}`)
    )
  })

/**
 * Runs the page check, and fails with its error. The earlier failure is recorded first, because the process may exit
 * during the check.
 */
export const pageCheck = Effect.fnUntraced(function* (engine: EngineService): Effect.fn.Return<void, EngineError> {
  yield* savePageCheck(engine, "failed")
  yield* engine.checkPages ?? Effect.void
  yield* savePageCheck(engine, "passed")
})
