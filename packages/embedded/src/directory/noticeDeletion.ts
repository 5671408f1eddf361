/**
 * Detects that the files of an open store were deleted. The operating system lets a process keep writing to a deleted
 * file, so every write would succeed, and then be lost when the process exits.
 */
import type { EngineService } from "@reefkv/engine"
import { Idleness } from "@reefkv/engine"
import { Effect } from "effect"

/** The interval of the check. Writes can still succeed for this long after the deletion. */
const checkEveryMs = 1_000

/** Waits until the engine's data file is gone, and returns a message that says so. */
export const noticeDeletion = Effect.fnUntraced(function* (engine: EngineService): Effect.fn.Return<string> {
  const idleness = yield* Idleness
  for (;;) {
    yield* idleness.pause(checkEveryMs)
    const path = engine.lostFile?.()
    if (path !== undefined) return `${path} was deleted, moved or replaced while the store was open`
  }
})
