/**
 * Stores the status reports of `ctl backup --follow` as records in TiKV's PD, which has no route `/backups`. The
 * reports are dated by PD's clock.
 */
import { learnAbility, type PdClient, updatePdRecords } from "@reefkv/client"
import {
  type BackupReport,
  backupAsOf,
  continueReport,
  parseBackupReport,
  physicalMsOf,
  replacedBy,
  reportKey
} from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import { recordsBy } from "./BackupRecords.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const prefix = "report/"
const nameOf = (report: BackupReport): string => prefix + reportKey(report)
const jsonIn = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

export const pdReports = (pd: PdClient) => {
  const records = recordsBy((request) => Effect.flatMap(answerDeadline, (ms) => updatePdRecords(pd, request, ms)))
  const nowMs = Effect.map(Effect.flatMap(answerDeadline, pd.timestamp), physicalMsOf)
  const all = Effect.zipWith(records.list(prefix), nowMs, (found, ms) =>
    found
      .flatMap(({ text }) => parseBackupReport(Option.getOrNull(jsonIn(text))) ?? [])
      .map((one) => backupAsOf(one, ms))
  )
  const save = Effect.fnUntraced(function* (report: BackupReport) {
    const dated = { ...report, reported_ms: yield* nowMs }
    const replaced = replacedBy(dated, yield* all)
    const name = nameOf(report)
    yield* records.update({
      put: [{ name, text: JSON.stringify(continueReport(replaced[0], dated)) }],
      remove: replaced.map(nameOf).filter((other) => other !== name)
    })
  })
  return {
    records,
    all,
    save,
    forget: (reports: ReadonlyArray<BackupReport>) => records.update({ remove: reports.map(nameOf) })
  }
}
export type PdReports = ReturnType<typeof pdReports>

/** Returns access to the reports in PD, or undefined if the scheduler is ReefKV's. */
export const reportsIfPd = (pd: PdClient) =>
  Effect.map(
    Effect.flatMap(answerDeadline, (deadlineMs) => learnAbility({ pd }, "schedulerExtensions", deadlineMs)),
    (isServed) => (isServed ? undefined : pdReports(pd))
  )
