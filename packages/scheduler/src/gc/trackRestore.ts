/**
 * Tracks in memory whether a restore into the cluster is unfinished, so that the status and the calls of an embedded store
 * need not read the disk.
 */
import { pdpb, restoreRecordName } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import type { UpdateBackupState } from "./backupState.ts"

const markName = restoreRecordName()

export const trackRestore = Effect.fnUntraced(function* (update: UpdateBackupState) {
  let isUnfinished = false
  const oneAtATime = Semaphore.makeUnsafe(1)
  const read = Effect.map(update(pdpb.UpdateBackupStateRequest.create({ listPrefixes: [markName] })), ({ records }) => {
    isUnfinished = records.some(({ name }) => name === markName)
  })
  yield* read
  const tracked: UpdateBackupState = (request) => {
    const changesMark = request.remove.includes(markName) || request.put.some(({ name }) => name === markName)
    // A client that disconnects must not interrupt the call between the write and the read.
    return changesMark
      ? oneAtATime.withPermit(Effect.uninterruptible(Effect.tap(update(request), read)))
      : update(request)
  }
  return { update: tracked, isUnfinished: () => isUnfinished }
})
