/**
 * Notices that the files of an open store were deleted. The system lets a process write to a deleted file, so every write would
 * succeed, and be lost when the process ends.
 */
import { statSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"

/** Writes can succeed for this long after the deletion. */
const checkEveryMs = 1_000

/** Ends with a message when the data file is no longer the one that is there now. */
export const noticeDeletion = (directory: string): Effect.Effect<string> => {
  const path = join(directory, "store", "data.db")
  const opened = inodeOf(path)
  return Effect.gen(function* () {
    for (;;) {
      yield* Effect.sleep(checkEveryMs)
      const found = inodeOf(path)
      if (found === "unknown" || opened === "unknown" || found === opened) continue
      return `${path} was deleted, moved or replaced while the store was open`
    }
  })
}

const inodeOf = (path: string): bigint | "absent" | "unknown" => {
  try {
    return statSync(path, { bigint: true, throwIfNoEntry: false })?.ino ?? "absent"
  } catch {
    // Other errors can be temporary, and must not stop the store.
    return "unknown"
  }
}
