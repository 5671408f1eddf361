/** The last report of each continuous backup. It is saved, so the next leader notices if no writer continues the backup. */
import {
  type BackupReport,
  backupAsOf,
  continueReport,
  hasNewState,
  parseBackupReport,
  replacedBy,
  reportKey
} from "@reefkv/wire"
import { Effect, Result, Semaphore } from "effect"
import { schedulerError } from "../common/SchedulerError.ts"
import type { BackupReports } from "../contract/BackupReports.ts"
import type { Records } from "../records/Records.ts"

const recordKey = "backup-reports"
const namesMax = 8
/**
 * The maximum number of reports. It is higher than `namesMax`, because backups on several machines can use the same
 * archive name.
 */
const reportsMax = 64
/** The saved reports that a new leader loads are at most this old. Must be well below `backupSilentMs`. */
const saveEveryMs = 10_000

/**
 * Parses the saved reports, and drops what cannot be parsed. A bad record must not stop the scheduler, and each running
 * backup reports again within seconds.
 */
const parseRecord = (bytes: Uint8Array | undefined): ReadonlyArray<BackupReport> => {
  if (bytes === undefined) return []
  const parsed = Result.getOrUndefined(Result.try((): unknown => JSON.parse(Buffer.from(bytes).toString())))
  return Array.isArray(parsed) ? parsed.flatMap((one) => parseBackupReport(one) ?? []) : []
}

export const loadBackupReports = Effect.fnUntraced(function* (records: Records, nowUnixMs: () => number) {
  let reports = parseRecord(yield* records.getRecord(recordKey))
  let savedMs = 0
  const oneAtATime = Semaphore.makeUnsafe(1)
  // Changes are serialized and uninterruptible, because an interrupted write would leave the state in memory behind the
  // record.
  const change = <A, E>(effect: Effect.Effect<A, E>) => oneAtATime.withPermit(Effect.uninterruptible(effect))
  const save = Effect.fnUntraced(function* (next: ReadonlyArray<BackupReport>) {
    yield* records.putRecord(recordKey, Buffer.from(JSON.stringify(next)))
    reports = next
    savedMs = nowUnixMs()
  })
  const backups: BackupReports = {
    all: () => reports.map((report) => backupAsOf(report, nowUnixMs())),
    saved: () => reports,
    report: Effect.fnUntraced(function* (given) {
      const dated = { ...given, reported_ms: nowUnixMs() }
      const replaced = replacedBy(dated, reports)
      const last = replaced.find(({ to }) => to === given.to)
      const report = continueReport(last, dated)
      const others = reports.filter((one) => !replaced.includes(one))
      if (others.length >= reportsMax || new Set([...others, report].map(({ to }) => to)).size > namesMax) {
        return yield* schedulerError("refused", `the cluster has ${others.length} continuous backups: forget one first`)
      }
      const next = [...others, report].sort((a, b) => (reportKey(a) < reportKey(b) ? -1 : 1))
      if (hasNewState(last, report) || Math.abs(report.reported_ms - savedMs) >= saveEveryMs) yield* save(next)
      else reports = next
    }, change),
    forget: Effect.fnUntraced(
      function* (to: string, options?: { readonly onlyStopped: boolean }) {
        const isSpared = (one: BackupReport) => options?.onlyStopped && backupAsOf(one, nowUnixMs()).state !== "stopped"
        const others = reports.filter((one) => one.to !== to || isSpared(one))
        if (others.length < reports.length) return yield* save(others)
        return yield* schedulerError("notFound", `the cluster has no continuous backup to ${to}`)
      },
      (effect) => change(effect)
    )
  }
  return backups
})
