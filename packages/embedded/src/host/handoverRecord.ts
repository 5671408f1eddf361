/**
 * Tells the write gate whether the directory takes part in handovers of a backup archive. The store itself reads the
 * record, so that the gate also covers programs and tools that know nothing of the backup.
 */
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import type { SchedulerError } from "@reefkv/scheduler"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { changeFiles } from "../directory/fileErrors.ts"
import type { WriteGate } from "./WriteGate.ts"

/** The package `backup` writes this record (HandoverRecord.ts). */
export const handoverRecordName = "log/handover"

/** Avoids Effect's `Schema`, which every `open` would have to load. A damaged record counts as absent, as in `backup`. */
const isMixed = (text: string): Effect.Effect<boolean> =>
  Effect.orElseSucceed(
    Effect.try(() => JSON.parse(text)?.position?.isMixed === true),
    () => false
  )

/**
 * True if `ctl backup --forget` has deleted the directory's last report (`reportFiles.ts` in the package `backup`). Up to
 * 0.13, that command left the handover record behind.
 */
export const isBackupForgotten = (directory: string) =>
  changeFiles(`cannot read ${directory}`, () => {
    const folder = join(directory, "scheduler", "backups")
    return existsSync(folder) && readdirSync(folder).length === 0
  })

type Update = (
  request: pdpb.UpdateBackupStateRequest
) => Effect.Effect<{ readonly records: ReadonlyArray<pdpb.BackupRecord> }, SchedulerError>

/** Reads the record. Returns a function that must be called after each successful update of records. */
export const trackHandoverRecord = Effect.fnUntraced(function* (
  gate: WriteGate,
  update: Update,
  timestamp: Effect.Effect<bigint, SchedulerError>,
  directory: string | undefined
) {
  const { records } = yield* update(pdpb.UpdateBackupStateRequest.create({ listPrefixes: [handoverRecordName] }))
  const record = records.find(({ name }) => name === handoverRecordName)
  gate.isInHandovers = record !== undefined && !(directory !== undefined && (yield* isBackupForgotten(directory)))
  if (record !== undefined && (yield* isMixed(record.text))) gate.mixed.resume(yield* timestamp)
  return ({ put, remove }: Pick<pdpb.UpdateBackupStateRequest, "put" | "remove">): void => {
    if (remove.includes(handoverRecordName)) gate.isInHandovers = false
    if (put.some(({ name }) => name === handoverRecordName)) gate.isInHandovers = true
  }
})
