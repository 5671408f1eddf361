/**
 * Checks whether a restore is unfinished. A restore keeps a record in the scheduler from before its first write until
 * after its last write.
 */
import { pdpb, restoreRecordName, services } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../contract/KvError.ts"
import { isUnimplemented, type PdClient } from "./PdClient.ts"

/**
 * Returns true if the scheduler has a restore's record. `suffix` selects a different record of the restore. The record
 * names must match `RestoreJournal.ts` in the package `backup`.
 */
export const hasRestoreMark = Effect.fnUntraced(
  function* (pd: PdClient, keyspaceId: number | undefined, deadlineMs: number, suffix: "" | "-follows" = "") {
    const mark = restoreRecordName(keyspaceId)
    const isMark = ({ name }: pdpb.BackupRecord) => name === mark + suffix
    const request = pdpb.UpdateBackupStateRequest.create({ listPrefixes: [mark], namesOnly: true })
    if (pd.updateBackupState !== undefined) return (yield* pd.updateBackupState(request, deadlineMs)).some(isMark)
    const { header, records } = yield* pd.call(services.PD.methods.UpdateBackupState, request, deadlineMs)
    const refusal = header?.error?.message ?? ""
    if (refusal !== "") return yield* new KvError({ reason: "refused", message: `the scheduler: ${refusal}` })
    return records.some(isMark)
  },
  // TiKV's PD lacks the method, and a client may lack the right to read the record.
  Effect.catchIf(
    (error) => isUnimplemented(error) || error.reason === "denied",
    () => Effect.succeed(false)
  )
)
