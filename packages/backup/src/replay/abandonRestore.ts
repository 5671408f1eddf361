/**
 * Gives an unfinished restore up, and empties its target:
 *
 *   take the fence, and erase the progress ─▶ wait for late writes ─▶ delete all keys ─▶ remove the mark
 *
 * Invariant: the target stays marked until it is empty, and no restore resumes from progress whose keys may be deleted.
 * So the command can run again after a kill at any point. Its deletions are fenced like the writes of a restore. The
 * abandoned restore may only be paused, but can write nothing after the wait (RestoreJournal.ts).
 */
import { resolve } from "node:path"
import { makeToolClient } from "@reefkv/embedded"
import { discardStage, hasDatabase } from "@reefkv/embedded/tools"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import { otherDataOf } from "../base/Plan.ts"
import { BackupError } from "../common/BackupError.ts"
import { changes } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { writeAll } from "../endpoint/clusterData.ts"
import { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
import { markHistoryStart } from "../endpoint/historyStart.ts"
import { withFence, withFencedRecords } from "./journaledBase.ts"
import { findJournal, openAbandoned } from "./RestoreJournal.ts"

const everything = { start: EMPTY, end: EMPTY }

const notHalfRestored = (noun: string) =>
  new BackupError({ message: `the ${noun} has no unfinished restore, so nothing was deleted` })

export const abandonRestore = Effect.fnUntraced(function* (target: BackupEndpoint) {
  const found = yield* findJournal(target)
  if (found.from === undefined) return yield* notHalfRestored(target.noun)
  const journal = yield* openAbandoned(target, found, found.from)
  const { data } = target
  // The keys of etcd's API stay, because other programs may have written them.
  for (const kind of [...data.kinds, ...otherDataOf(target)].filter(({ kind }) => kind !== "etcd")) {
    // Repeat until a pass finds nothing. A restore that was still running can finish the writes that it had begun.
    for (let hasFound = true; hasFound;) {
      hasFound = false
      const deletions = changes(kind.pages(everything, yield* data.timestamp), Effect.undefined)
      yield* writeAll(withFence(kind, journal), deletions, () => {
        hasFound = true
      })
    }
  }
  yield* markHistoryStart(withFencedRecords(target, journal))
  yield* journal.remove
})

/** `onWait` is called while another process restores the directory. */
export const abandonDirectory = Effect.fnUntraced(function* (path: string, onWait: () => void) {
  const directory = resolve(path)
  if (yield* discardStage(directory, onWait)) return
  if (!(yield* hasDatabase(directory))) return yield* notHalfRestored("directory")
  const clients = yield* makeToolClient(directory)
  yield* abandonRestore(yield* embeddedEndpoint(clients, clients.embedded))
}, Effect.scoped)
