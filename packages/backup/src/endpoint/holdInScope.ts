/** For commands that print for as long as their reader takes, as into a pager. */
import type { Snapshot } from "@reefkv/client"
import { Effect } from "effect"

/** Keeps the versions of the snapshot until the scope closes. `key`: see `Snapshot.hold`. */
export const holdInScope = (snapshot: Snapshot, key?: Uint8Array) =>
  Effect.acquireRelease(
    Effect.sync(() => snapshot.hold?.(key)),
    (hold) => Effect.sync(() => hold?.release())
  )
