/**
 * What the writer of a continuous backup has last reported, and what follows from it. The scheduler, or an embedded directory,
 * keeps the report, so a backup whose writer is gone shows as a problem too. The fields have the names of the HTTP API.
 */

const states = ["restoring", "starting", "base", "following", "failing", "stopped"] as const

export interface BackupReport {
  /** The folder or `s3://bucket/prefix`. */
  readonly to: string
  /** `option`: the option of `open` or the setting `backup.to`. `follow`: `ctl backup --follow`. */
  readonly source: "option" | "follow"
  /** The process that runs the writer, for messages. */
  readonly writer: string
  /** The id of the archive's log. Only a follower with `--machine` reports it. */
  readonly log?: string | undefined
  /** Comes with `log`. Equal values mean the same machine. */
  readonly place?: string | undefined
  /** The addresses of the cluster's processes that have another folder than the writer, as text. */
  readonly unshared_with?: string | undefined
  readonly state: (typeof states)[number]
  /** Transactions that are older than this are in the archive. */
  readonly lag_ms: number
  /** The option `interval`, if it is above its default. So much lag is intended. */
  readonly interval_ms?: number | undefined
  /** Unix milliseconds, oldest first. */
  readonly restorable: ReadonlyArray<{ readonly from_ms: number; readonly until_ms: number }>
  readonly problem?: string | undefined
  /** The backup works, but its server is unsafe. */
  readonly warning?: string | undefined
  /** The writer has sent everything, and the directory was closed. */
  readonly is_complete?: boolean | undefined
  /** Unix milliseconds, by the clock of the process that keeps the report. */
  readonly reported_ms: number
}

/** A writer that has not reported for this long counts as stopped. It is longer than an election or a takeover. */
export const backupSilentMs = 30_000
/** The option `interval`. The default leaves the rest of a second for the upload, and the alert BackupFarBehind allows the maximum. */
export const backupIntervalMs = { min: 100, default: 750, max: 3_600_000 } as const
export const isBackupInterval = (ms: number): boolean => ms >= backupIntervalMs.min && ms <= backupIntervalMs.max
export const backupIntervalText = "a duration between 100ms and 1h"
/** A lag that exceeds the interval by more than this is a problem. */
const backupLagMsMax = 30_000
/** A report has only the newest intervals. */
export const backupIntervalsMax = 32

const isTime = (value: unknown): value is number => typeof value === "number" && value >= 0 && value <= 8.64e15
const fieldsOf = (value: unknown): Record<string, unknown> => (typeof value === "object" ? { ...value } : {})
const textLengthMax = 2_000
const isId = (value: unknown): value is string => typeof value === "string" && /^\w{1,64}$/.test(value)

/** Returns undefined if the value is no report. Unknown fields are dropped, and long texts are cut. */
export const parseBackupReport = (value: unknown): BackupReport | undefined => {
  const { interval_ms, is_complete, lag_ms, problem, reported_ms, restorable, source, state, to, warning, writer } =
    fieldsOf(value)
  const { log, place, unshared_with } = fieldsOf(value)
  const known = states.find((one) => one === state)
  if (known === undefined || (source !== "option" && source !== "follow")) return undefined
  if (typeof to !== "string" || to === "" || to.length > textLengthMax || typeof writer !== "string") return undefined
  if (!isTime(lag_ms) || !isTime(reported_ms) || !Array.isArray(restorable)) return undefined
  const intervals: Array<BackupReport["restorable"][number]> = []
  for (const { from_ms, until_ms } of restorable.slice(-backupIntervalsMax).map(fieldsOf)) {
    if (!isTime(from_ms) || !isTime(until_ms)) return undefined
    intervals.push({ from_ms, until_ms })
  }
  return {
    to,
    source,
    writer: writer.slice(0, textLengthMax),
    ...(isId(log) && isId(place) && { log, place }),
    ...(typeof unshared_with === "string" && { unshared_with: unshared_with.slice(0, textLengthMax) }),
    state: known,
    lag_ms,
    ...(isTime(interval_ms) && { interval_ms }),
    restorable: intervals,
    ...(typeof problem === "string" && { problem: problem.slice(0, textLengthMax) }),
    ...(typeof warning === "string" && { warning: warning.slice(0, textLengthMax) }),
    ...(is_complete === true && { is_complete }),
    reported_ms
  }
}

/** A database has one option, so a report of the option also replaces that of the option's earlier archive. */
export const replacesReport = (next: BackupReport, last: BackupReport): boolean =>
  next.to === last.to || (next.source === "option" && last.source === "option")

/**
 * The reports of a cluster that `next` replaces. A follower replaces that of its log, and that of an earlier log in its folder.
 * At its start it also replaces a report without a log, which can be its own from a run without `--machine`. If that report has
 * a running writer, it returns within a second.
 */
export const replacedBy = (next: BackupReport, known: ReadonlyArray<BackupReport>): ReadonlyArray<BackupReport> => {
  const named = known.filter((last) => replacesReport(next, last))
  if (next.source === "option") return named
  const own = named.filter(({ log, place }) => log === next.log || place === next.place)
  const isStart = own.every((last) => backupAsOf(last, next.reported_ms).state === "stopped")
  return [...own, ...named.filter((last) => isStart && last.log === undefined && !own.includes(last))]
}

/** Unique among the reports of a database. */
export const reportKey = ({ log, to }: BackupReport): string => (log === undefined ? to : `${to}#${log}`)

/** Tells apart the archives that have equal paths. It is empty or begins with a space. */
export const writerNote = ({ log, writer }: BackupReport): string =>
  log === undefined ? "" : ` (archive ${log}, ${writer})`

/** The report as it holds at `nowMs`: a silent writer has stopped, and the lag of a stopped writer grows. */
export const backupAsOf = (report: BackupReport, nowMs: number): BackupReport => {
  const ageMs = Math.max(0, nowMs - report.reported_ms)
  if (report.is_complete === true || (report.state !== "stopped" && ageMs <= backupSilentMs)) return report
  const silent = `${report.writer} has stopped reporting, and no other process runs the writer`
  const problem = report.state === "stopped" ? (report.problem ?? silent) : silent
  return { ...report, state: "stopped", problem, lag_ms: report.lag_ms + ageMs, reported_ms: nowMs }
}

/**
 * A new writer knows nothing until it has read the archive. It inherits the last report, because otherwise a process that
 * restarts again and again, and never reaches the archive, would always show a small lag.
 */
export const continueReport = (last: BackupReport | undefined, next: BackupReport): BackupReport => {
  if (last?.to !== next.to || next.restorable.length > 0 || next.state === "base" || next.state === "following")
    return next
  const lagMs = last.is_complete === true ? 0 : last.lag_ms + Math.max(0, next.reported_ms - last.reported_ms)
  return { ...next, restorable: last.restorable, lag_ms: Math.max(next.lag_ms, lagMs) }
}

/** Only these changes are saved at once. Lag and times are saved at intervals. */
export const hasNewState = (last: BackupReport | undefined, next: BackupReport): boolean =>
  last?.to !== next.to ||
  last.state !== next.state ||
  last.warning !== next.warning ||
  last.log !== next.log ||
  last.writer !== next.writer ||
  last.is_complete !== next.is_complete ||
  last.restorable.length !== next.restorable.length

export const lagText = (ms: number): string => {
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`
}

/** Two problems with the same cause differ only in their figures, such as the lag and the names of objects. */
export const causeOf = (problem: string): string => problem.replace(/\S*\d\S*( (s|min|h)\b)?/g, "")

export interface BackupProblem {
  /** `backup-begins` is no failure: the first copy of a large database takes time. */
  readonly kind: "backup-stands" | "backup-begins"
  readonly text: string
  readonly advice: string
}

/** `report` comes from `backupAsOf`. */
export const findBackupProblem = (report: BackupReport, place: "cluster" | "directory"): BackupProblem | undefined => {
  const { lag_ms, problem, restorable, source, state, to } = report
  if (report.is_complete === true) return undefined
  const because = problem === undefined ? "" : `: ${problem}`
  const stands = (text: string, advice: string): BackupProblem => ({
    kind: "backup-stands",
    text: text + writerNote(report),
    advice
  })
  const begins = (text: string, advice: string): BackupProblem => ({
    kind: "backup-begins",
    text: text + writerNote(report),
    advice
  })
  if (state === "restoring") {
    const text = `the ${place} is being restored from ${to}`
    return problem === undefined
      ? begins(text, "Wait for the restore before you use the data.")
      : stands(`the ${place} cannot be restored from ${to}${because}`, "Remove the cause. The restore is retried.")
  }
  const behind = restorable.length === 0 ? "has nothing to restore" : `is ${lagText(lag_ms)} behind`
  const text = `the backup to ${to} is stalled, and ${behind}${because}`
  if (state === "failing") return stands(text, "Remove the cause. Until then the writer keeps trying.")
  if (state === "stopped") {
    const option =
      place === "cluster"
        ? "Start every node or scheduler with backup.to"
        : "Open the directory with the option backup in every process"
    const start = source === "follow" ? "Start `ctl backup --follow` again" : option
    return stands(text, `${start}. If this backup is not wanted any more, run \`ctl backup ${to} --forget\`.`)
  }
  const isLate = lag_ms > backupLagMsMax + (report.interval_ms ?? 0)
  if (report.unshared_with !== undefined && (state === "base" || !isLate)) {
    return stands(
      `the backup's folder ${to} is not the same on all machines: the files of ${report.writer} are missing on ${report.unshared_with}, so each leader writes another archive`,
      "Mount one shared folder on all machines, use S3, or replace backup.to by one `ctl backup --follow --machine NAME` on each machine."
    )
  }
  if (state === "base" && (restorable.length === 0 || lag_ms > backupLagMsMax)) {
    return begins(
      `the backup to ${to} writes a base, and ${behind}`,
      "New changes can be restored when the base is complete."
    )
  }
  if (!isLate) return undefined
  return stands(
    `the backup to ${to} ${behind}${because}`,
    "Check the speed of the archive, and look for a region without a leader or a transaction that stays open."
  )
}

/**
 * What a process can ask of the writer in a directory's owner. An earlier release answers an unknown request like `status`.
 * - `flush` is answered when the archive has all earlier commits.
 * - `vacancy`: background work waits for the archive.
 * - `catch-up` is answered when a durable standby has all writes that were acknowledged before.
 * - `stay` and `leave`: the `open` with this id would continue a durable backup after the owner, or is closing.
 */
export type BackupRequest = "status" | "flush" | "vacancy" | "catch-up" | `${"stay" | "leave"} ${string}`

export interface BackupAnswer {
  readonly report: BackupReport
  /** Another database may hold the archive, so a write would ask for it. */
  readonly isStandby?: boolean
  /** Set if the archive will never have some acknowledged writes. */
  readonly droppedBecause?: string | undefined
  /** The owner acknowledges a commit only when the archive has it. */
  readonly isDurable?: boolean
  /** Why a flush has failed. */
  readonly unsentBecause?: string | undefined
  /** Why a catch-up has failed. */
  readonly behindBecause?: string | undefined
}

/** An object of the log in the leader's folder. `SharedFolder.ts` in the package `backup` has the protocol. */
export interface FolderSample {
  readonly number: number
  readonly checksum: string
  /** It changes if the folder or the object is moved or replaced. */
  readonly version: string
}

export interface FolderCheck {
  /** The process that asks, and its `backup.to`. */
  readonly address: string
  readonly to: string
  /** The sample that the process lacks, or `found`. Without a result, the process asks for a sample. */
  readonly result?: FolderSample | "found" | undefined
}

export const parseFolderSample = (value: unknown): FolderSample | undefined => {
  const { checksum, number, version } = fieldsOf(value)
  const isNumber = typeof number === "number" && Number.isSafeInteger(number) && number > 0
  return isNumber && isId(checksum) && typeof version === "string" ? { checksum, number, version } : undefined
}

export const parseFolderCheck = (value: unknown): FolderCheck | undefined => {
  const { address, result, to } = fieldsOf(value)
  if (typeof address !== "string" || address.length > textLengthMax || typeof to !== "string") return undefined
  if (result === undefined || result === "found") return { address, result, to }
  const sample = parseFolderSample(result)
  return sample && { address, result: sample, to }
}
