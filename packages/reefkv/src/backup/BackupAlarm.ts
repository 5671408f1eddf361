/** Turns the reports of a backup into what an application sees: its status, and events. */

import type { BackupStatus, OnEvent } from "@reefkv/database/internal/api"
import { terminalLine } from "@reefkv/wire"
import { type BackupReport, causeOf, findBackupProblem } from "@reefkv/wire/internal/backupReport"

type DatabaseKind = Parameters<typeof findBackupProblem>[1]

/** While a backup stands still, its event is repeated at this interval. */
const repeatMs = 600_000
/** An archive that fails every other request gives at most one pair of events in this time. */
const calmMs = 60_000
/** A new cause is reported at once, but at most this many causes are reported within one of these intervals. */
const causesMax = 4

const problemOf = (report: BackupReport, databaseKind: DatabaseKind): string | undefined => {
  const found = findBackupProblem(report, databaseKind)
  return found?.kind === "backup-stands" ? terminalLine(`${found.text}. ${found.advice}`) : undefined
}

/** The status of one archive. Its `problem` also has those of the `others`. */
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

/** The backup of the option, or else one of `ctl backup --follow`: a stalled one, if there is any. */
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

  /** `nowMs` is monotonic. */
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
