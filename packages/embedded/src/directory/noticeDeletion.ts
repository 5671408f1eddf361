/**
 * Notices that the files of an open store were deleted. The system lets a process write to a deleted file, so every write would
 * succeed, and be lost when the process ends.
 */
import type { EngineService } from "@reefkv/engine"
import { Idleness } from "@reefkv/engine/internal"
import { Effect } from "effect"

/** Writes can succeed for this long after the deletion. */
const checkEveryMs = 1_000

/** Ends with a message when the engine has lost its data file. */
export const noticeDeletion = Effect.fnUntraced(function* (engine: EngineService): Effect.fn.Return<string> {
  const idleness = yield* Idleness
  for (;;) {
    yield* idleness.pause(checkEveryMs)
    const path = engine.lostFile?.()
    if (path !== undefined) return `${path} was deleted, moved or replaced while the store was open`
  }
})
