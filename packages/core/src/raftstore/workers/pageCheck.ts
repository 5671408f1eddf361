/**
 * Repeats the engine's check of its pages after that check has failed. A record marks the store from the first
 * failure until a check passes, so that a restart does not clear the finding.
 */
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { Effect } from "effect"

const recordKey = /* @__PURE__ */ new TextEncoder().encode("store/failed-page-check")

/** A record that cannot be read counts as present, which costs one check. */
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
    // A store that refuses writes must still report the finding.
    return Effect.catch(engine.write(batch, { sync: true }), ({ message }) =>
      Effect.logWarning(`the result of the check of pages was not saved: ${message}`)
    )
  })

/** Fails with the error of the check. Saves the earlier failure first, because the process may end during the check. */
export const pageCheck = Effect.fnUntraced(function* (engine: EngineService): Effect.fn.Return<void, EngineError> {
  yield* savePageCheck(engine, "failed")
  yield* engine.checkPages ?? Effect.void
  yield* savePageCheck(engine, "passed")
})
