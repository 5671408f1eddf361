import { hasRestoreMark, schedulers } from "@reefkv/client/internal"
import { Clock, Effect, Option } from "effect"
import { CtlError } from "./CtlError.ts"
import { clients } from "./client.ts"
import { noteWrite } from "./noteWrite.ts"
import { root } from "./root.ts"

const answerMs = 10_000

/**
 * Opens the clients for a command that writes. Like `connect`, it rejects a cluster that is the target of `restore
 * --follow`, because the restore would overwrite the write or mix it with the archive's data.
 */
export const clientsForWrite = Effect.gen(function* () {
  const opened = yield* clients
  yield* noteWrite
  if (Option.isSome((yield* root).data)) return opened
  const { keyspaceId, pd } = schedulers.get(opened.txn.watch)!
  const deadlineMs = Number(yield* Clock.monotonicTimeNanos) / 1e6 + answerMs
  if (!(yield* hasRestoreMark(pd, keyspaceId, deadlineMs, "-follows"))) return opened
  const message = "the cluster is half restored, and follows an archive. Finish with `ctl restore` without --follow"
  return yield* new CtlError({ message })
})

/** Runs the checks of `clientsForWrite` for a command that has opened the data itself. */
export const beforeWrite = Effect.gen(function* () {
  yield* Option.isSome((yield* root).data) ? noteWrite : Effect.scoped(clientsForWrite)
})
