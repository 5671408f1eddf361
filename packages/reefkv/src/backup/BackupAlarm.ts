/** Turns the reports of a backup into what an application sees: its status, and events. */

import type { BackupStatus, OnEvent } from "@reefkv/database"
import { type BackupReport, causeOf, findBackupProblem, terminalLine } from "@reefkv/wire"

type DatabaseKind = Parameters<typeof findBackupProblem>[1]

/** While a backup is stalled, the event `backup-stalled` is repeated at this interval. */
const repeatMs = 600_000
/** Limits the events of a flapping backup: it reports the same stall and its recovery at most once in this time. */
const calmMs = 60_000
/**
 * A stall with a new cause is reported at once, but only for this many causes within one `repeatMs` or `calmMs`
 * interval.
 */
const causesMax = 4

const problemOf = (report: BackupReport, databaseKind: DatabaseKind): string | undefined => {
  const found = findBackupProblem(report, databaseKind)
  return found?.kind === "backup-stands" ? terminalLine(`${found.text}. ${found.advice}`) : undefined
}

/**
 * Converts the report of one archive to its status. The status's `problem` also includes the problems of the `others`.
 */
export const statusOf = (
  report: BackupReport,
  databaseKind: DatabaseKind,
  others: ReadonlyArray<BackupReport> = []
): BackupStatus => {
  const problem = [report, ...others].flatMap((one) => problemOf(one, databaseKind) ?? []).join(" Also, ")
  return {
    to: report.to,
    state: report.state,
    lagMs: report.lag_ms,
    restorable: report.restorable.map(({ from_ms, until_ms }) => ({
      from: new Date(from_ms),
      until: new Date(until_ms)
    })),
    ...(problem !== "" && { problem }),
    ...(report.warning !== undefined && { warning: terminalLine(report.warning) })
  }
}

/**
 * Returns the status of the main backup. That is the backup of the option `backup`, or else a backup of `ctl backup
 * --follow`, preferably a stalled one.
 */
export const statusOfAll = (
  reports: ReadonlyArray<BackupReport>,
  databaseKind: DatabaseKind
): BackupStatus | undefined => {
  const main =
    reports.find(({ source }) => source === "option") ??
    reports.find((one) => problemOf(one, databaseKind) !== undefined) ??
    reports[0]
  const others = reports.filter((one) => one !== main)
  return main && statusOf(main, databaseKind, others)
}

export class BackupAlarm {
  private readonly onEvent: OnEvent
  private told: "nothing" | "current" | "stalled" = "nothing"
  private stalledAtMs = Number.NEGATIVE_INFINITY
  private warning: string | undefined
  private readonly causes = new Set<string>()

  constructor(onEvent: OnEvent) {
    this.onEvent = onEvent
  }

  warn(message: string): void {
    if (message === this.warning) return
    this.warning = message
    this.onEvent({ type: "backup-warning", message })
  }

  /** Emits the events that the status calls for. `nowMs` is on a monotonic clock. */
  check(status: BackupStatus, nowMs: number): void {
    if (status.warning !== undefined) this.warn(status.warning)
    if (status.problem !== undefined) {
      const cause = causeOf(status.problem)
      const isDue = nowMs - this.stalledAtMs >= (this.told === "stalled" ? repeatMs : calmMs)
      if (isDue) this.causes.clear()
      else if (this.causes.has(cause) || this.causes.size >= causesMax) return
      this.causes.add(cause)
      this.told = "stalled"
      this.stalledAtMs = nowMs
      this.onEvent({ type: "backup-stalled", message: status.problem, status })
    } else if (status.state === "following" && this.told !== "current") {
      this.told = "current"
      this.onEvent({ type: "backup-current", status })
    }
  }
}
