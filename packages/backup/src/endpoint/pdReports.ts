/** TiKV's PD has no route `/backups`, so the reports of `ctl backup --follow` are records there. Their time is PD's. */
import { learnAbility, type PdClient, updatePdRecords } from "@reefkv/client/internal"
import { physicalMsOf } from "@reefkv/wire"
import { type BackupReport, backupAsOf, continueReport, parseBackupReport } from "@reefkv/wire/internal/backupReport"
import { Effect, Option, Schema } from "effect"
import { recordsBy } from "./BackupRecords.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const prefix = "report/"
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
    const last = (yield* all).find(({ to }) => to === report.to)
    const next = continueReport(last, { ...report, reported_ms: yield* nowMs })
    yield* records.set(prefix + report.to, JSON.stringify(next))
  })
  return { records, all, save, forget: (to: string) => records.set(prefix + to, undefined) }
}
export type PdReports = ReturnType<typeof pdReports>

/** Undefined for a cluster of ReefKV. */
export const reportsIfPd = (pd: PdClient) =>
  Effect.map(
    Effect.flatMap(answerDeadline, (deadlineMs) => learnAbility({ pd }, "schedulerExtensions", deadlineMs)),
    (isServed) => (isServed ? undefined : pdReports(pd))
  )
