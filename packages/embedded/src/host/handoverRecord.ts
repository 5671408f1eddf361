/**
 * Tells the write gate whether the directory takes part in handovers of a backup archive. The store itself reads the
 * record, so that the gate also covers programs and tools that know nothing of the backup.
 */
import type { SchedulerError } from "@reefkv/scheduler"
import { pdpb } from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import type { WriteGate } from "./WriteGate.ts"

/** The package `backup` writes this record (HandoverRecord.ts). */
export const handoverRecordName = "log/handover"

const isMixed = (text: string): boolean =>
  Option.isSome(
    Schema.decodeUnknownOption(
      Schema.fromJsonString(Schema.Struct({ position: Schema.Struct({ isMixed: Schema.Literal(true) }) }))
    )(text)
  )

type Update = (
  request: pdpb.UpdateBackupStateRequest
) => Effect.Effect<{ readonly records: ReadonlyArray<pdpb.BackupRecord> }, SchedulerError>

/** Reads the record. Returns a function that must be called after each successful update of records. */
export const trackHandoverRecord = Effect.fnUntraced(function* (
  gate: WriteGate,
  update: Update,
  timestamp: Effect.Effect<bigint, SchedulerError>
) {
  const { records } = yield* update(pdpb.UpdateBackupStateRequest.create({ listPrefixes: [handoverRecordName] }))
  const record = records.find(({ name }) => name === handoverRecordName)
  gate.isInHandovers = record !== undefined
  if (record !== undefined && isMixed(record.text)) gate.mixed.resume(yield* timestamp)
  return ({ put, remove }: Pick<pdpb.UpdateBackupStateRequest, "put" | "remove">): void => {
    if (remove.includes(handoverRecordName)) gate.isInHandovers = false
    if (put.some(({ name }) => name === handoverRecordName)) gate.isInHandovers = true
  }
})
