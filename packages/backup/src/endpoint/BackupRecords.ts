/**
 * Small named records that a database keeps durably in its scheduler. They are separate from the user's keys: no backup
 * contains them, no watch shows them, and a database that has only such records counts as empty.
 */

import type { PdClient } from "@reefkv/client"
import { KvError } from "@reefkv/client"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { answerDeadline } from "./schedulerCalls.ts"

export interface RecordChanges {
  readonly put?: ReadonlyArray<pdpb.BackupRecord>
  readonly remove?: ReadonlyArray<string>
  /**
   * Keeps GC from deleting the versions after `ts`. A TTL of 0 ends the hold. The hold is set after the records are
   * durable.
   */
  readonly hold?: pdpb.BackupHold
  /**
   * A compare-and-set condition: the records change only if this record has this text. An absent record matches an
   * empty text. The call does not report the outcome, so read the records afterwards.
   */
  readonly onlyIf?: pdpb.BackupRecord
}

export interface BackupRecords {
  get(name: string): Effect.Effect<string | undefined, KvError>
  /** Writes the record, or removes it if `text` is undefined. */
  set(name: string, text: string | undefined): Effect.Effect<void, KvError>
  list(prefix: string): Effect.Effect<ReadonlyArray<pdpb.BackupRecord>, KvError>
  /** Applies the changes. All puts and removals of records are atomic. */
  update(changes: RecordChanges): Effect.Effect<void, KvError>
}

export const recordsOf = (pd: PdClient): BackupRecords =>
  recordsBy(
    Effect.fnUntraced(function* (request) {
      const deadlineMs = yield* answerDeadline
      if (pd.updateBackupState !== undefined) return yield* pd.updateBackupState(request, deadlineMs)
      const { header, records } = yield* pd.call(services.PD.methods.UpdateBackupState, request, deadlineMs)
      const refusal = header?.error?.message ?? ""
      return refusal === "" ? records : yield* new KvError({ reason: "refused", message: `the scheduler: ${refusal}` })
    })
  )

export const recordsBy = (
  send: (request: pdpb.UpdateBackupStateRequest) => Effect.Effect<ReadonlyArray<pdpb.BackupRecord>, KvError>
): BackupRecords => {
  const call = (fields: Partial<pdpb.UpdateBackupStateRequest>) =>
    Effect.suspend(() => send(pdpb.UpdateBackupStateRequest.create(fields)))
  const list: BackupRecords["list"] = (prefix) => call({ listPrefixes: [prefix] })
  const update: BackupRecords["update"] = ({ hold, onlyIf, put = [], remove = [] }) =>
    Effect.asVoid(call({ put: [...put], remove: [...remove], hold, onlyIf }))
  return {
    list,
    update,
    get: (name) => Effect.map(list(name), (found) => found.find((record) => record.name === name)?.text),
    set: (name, text) => update(text === undefined ? { remove: [name] } : { put: [{ name, text }] })
  }
}
