/** Holds back GC for commands that can read a snapshot for a long time, such as a command that prints into a pager. */
import type { Snapshot } from "@reefkv/client"
import { Effect } from "effect"

/** Keeps the versions of the snapshot until the scope closes. `key`: see `Snapshot.hold`. */
export const holdInScope = (snapshot: Snapshot, key?: Uint8Array) =>
  Effect.acquireRelease(
    Effect.sync(() => snapshot.hold?.(key)),
    (hold) => Effect.sync(() => hold?.release())
  )
