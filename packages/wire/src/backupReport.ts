/**
 * The status report of a continuous backup's writer, and the problems derived from it. The scheduler, or an embedded
 * directory, keeps the last report, so a backup whose writer is gone shows as a problem too. The field names are those
 * of the HTTP API.
 */

const states = ["restoring", "starting", "base", "following", "failing", "stopped"] as const

export interface BackupReport {
  /** The backup's destination: a folder or `s3://bucket/prefix`. */
  readonly to: string
  /**
   * How the backup was started. `option` means the option of `open` or the setting `backup.to`, and `follow` means `ctl
   * backup --follow`.
   */
  readonly source: "option" | "follow"
  /** The process that runs the writer, for messages. */
  readonly writer: string
  /** The keyspace that is backed up, with API version V2. If it is absent, that is `DEFAULT`. */
  readonly keyspace?: string | undefined
  /** The id of the archive's log. Only `ctl backup --follow --machine` reports it. */
  readonly log?: string | undefined
  /** Identifies the writer's machine. It is reported together with `log`. */
  readonly place?: string | undefined
  /** The addresses, as one text, of the cluster's processes that do not see the same backup folder as the writer. */
  readonly unshared_with?: string | undefined
  readonly state: (typeof states)[number]
  /** Transactions that are older than this are in the archive. */
  readonly lag_ms: number
  /** The option `interval`, if it is above its default. A lag of this size is intended. */
  readonly interval_ms?: number | undefined
  /** The time ranges to which the database can be restored, in Unix milliseconds, oldest first. */
  readonly restorable: ReadonlyArray<{ readonly from_ms: number; readonly until_ms: number }>
  readonly problem?: string | undefined
  /** Set if the backup works, but the archive's server is unsafe. */
  readonly warning?: string | undefined
  /**
   * True if the cluster has not served since its start, because it is new or its archive conflicts with it. In a
   * directory, it is true if the backup does not work, and the database acknowledges no writes meanwhile.
   */
  readonly is_withheld?: boolean | undefined
  /** True if the writer has sent everything, and the database's directory was closed. */
  readonly is_complete?: boolean | undefined
  /** When the report was made, in Unix milliseconds by the clock of the process that keeps the report. */
  readonly reported_ms: number
}

/** A writer that has not reported for this long counts as stopped. It is longer than an election or a takeover. */
export const backupSilentMs = 30_000
/**
 * The limits and the default of the option `interval`. The default keeps the lag below a second, including the upload.
 * The alert BackupFarBehind does not fire even at the maximum.
 */
export const backupIntervalMs = { min: 100, default: 750, max: 3_600_000 } as const
export const isBackupInterval = (ms: number): boolean => ms >= backupIntervalMs.min && ms <= backupIntervalMs.max
export const backupIntervalText = "a duration between 100ms and 1h"
/** A lag that exceeds the interval by more than this is a problem. */
const backupLagMsMax = 30_000
/** The maximum number of ranges in `restorable`. Only the newest are kept. */
export const backupIntervalsMax = 32

const isTime = (value: unknown): value is number => typeof value === "number" && value >= 0 && value <= 8.64e15
const fieldsOf = (value: unknown): Record<string, unknown> => (typeof value === "object" ? { ...value } : {})
const textLengthMax = 2_000
const isId = (value: unknown): value is string => typeof value === "string" && /^\w{1,64}$/.test(value)

/** Returns undefined if the value is no report. Unknown fields are dropped, and long texts are cut. */
export const parseBackupReport = (value: unknown): BackupReport | undefined => {
  const { interval_ms, is_complete, lag_ms, problem, reported_ms, restorable, source, state, to, warning, writer } =
    fieldsOf(value)
  const { is_withheld, keyspace, log, place, unshared_with } = fieldsOf(value)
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
    ...(typeof keyspace === "string" && { keyspace: keyspace.slice(0, textLengthMax) }),
    ...(isId(log) && isId(place) && { log, place }),
    ...(typeof unshared_with === "string" && { unshared_with: unshared_with.slice(0, textLengthMax) }),
    state: known,
    lag_ms,
    ...(isTime(interval_ms) && { interval_ms }),
    restorable: intervals,
    ...(typeof problem === "string" && { problem: problem.slice(0, textLengthMax) }),
    ...(typeof warning === "string" && { warning: warning.slice(0, textLengthMax) }),
    ...(is_withheld === true && { is_withheld }),
    ...(is_complete === true && { is_complete }),
    reported_ms
  }
}

/**
 * True if `next` replaces `last`, which is the case for the same destination. A database can have only one backup from
 * the option, so such a report also replaces the report for the option's earlier destination.
 */
export const replacesReport = (next: BackupReport, last: BackupReport): boolean =>
  next.to === last.to || (next.source === "option" && last.source === "option")

/**
 * Returns the reports of a cluster that `next` replaces.
 *
 * A report from `ctl backup --follow` replaces the report for the same log, and the report for an earlier log in the
 * same folder on its machine. When the follower starts, it also replaces a report without a log, which can be its own
 * from a run without `--machine`. If that report belongs to another running writer, that writer reports again within a
 * second.
 */
export const replacedBy = (next: BackupReport, known: ReadonlyArray<BackupReport>): ReadonlyArray<BackupReport> => {
  const named = known.filter((last) => replacesReport(next, last))
  if (next.source === "option") return named
  const own = named.filter(({ log, place }) => log === next.log || place === next.place)
  const isStart = own.every((last) => backupAsOf(last, next.reported_ms).state === "stopped")
  return [...own, ...named.filter((last) => isStart && last.log === undefined && !own.includes(last))]
}

/** Returns a key that is unique among the reports of a database. */
export const reportKey = ({ log, to }: BackupReport): string => (log === undefined ? to : `${to}#${log}`)

/** Returns a suffix for messages that distinguishes archives with the same path. It is empty or begins with a space. */
export const writerNote = ({ log, writer }: BackupReport): string =>
  log === undefined ? "" : ` (archive ${log}, ${writer})`

/**
 * Adjusts a report to the time `nowMs`. A writer that has been silent for too long counts as stopped, and the lag of a
 * stopped writer keeps growing.
 */
export const backupAsOf = (report: BackupReport, nowMs: number): BackupReport => {
  const ageMs = Math.max(0, nowMs - report.reported_ms)
  if (report.is_complete === true || (report.state !== "stopped" && ageMs <= backupSilentMs)) return report
  const silent = `${report.writer} has stopped reporting, and no other process runs the writer`
  const problem = report.state === "stopped" ? (report.problem ?? silent) : silent
  return { ...report, state: "stopped", problem, lag_ms: report.lag_ms + ageMs, reported_ms: nowMs }
}

/**
 * Carries the lag and the restorable ranges of the last report over to a new writer, which knows neither until it has
 * read the archive. A process that keeps restarting and never reaches the archive would otherwise always show a small
 * lag.
 */
export const continueReport = (last: BackupReport | undefined, next: BackupReport): BackupReport => {
  if (last?.to !== next.to || next.restorable.length > 0 || next.state === "base" || next.state === "following")
    return next
  const lagMs = last.is_complete === true ? 0 : last.lag_ms + Math.max(0, next.reported_ms - last.reported_ms)
  return { ...next, restorable: last.restorable, lag_ms: Math.max(next.lag_ms, lagMs) }
}

/**
 * True if `next` differs from `last` in a way that must be saved at once. Changes of the lag and of times are saved
 * only periodically.
 */
export const hasNewState = (last: BackupReport | undefined, next: BackupReport): boolean =>
  last?.to !== next.to ||
  last.state !== next.state ||
  last.warning !== next.warning ||
  last.log !== next.log ||
  last.keyspace !== next.keyspace ||
  last.writer !== next.writer ||
  last.is_withheld !== next.is_withheld ||
  last.is_complete !== next.is_complete ||
  last.restorable.length !== next.restorable.length

export const lagText = (ms: number): string => {
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`
}

/**
 * Removes the words with digits, such as the lag and object names, from a problem's text. Two problems with the same
 * cause then compare equal.
 */
export const causeOf = (problem: string): string => problem.replace(/\S*\d\S*( (s|min|h)\b)?/g, "")

export interface BackupProblem {
  /**
   * `backup-stands` means that the backup needs attention. `backup-begins` is not a failure: the first copy of a large
   * database takes time.
   */
  readonly kind: "backup-stands" | "backup-begins"
  readonly text: string
  readonly advice: string
}

export const defaultKeyspace = "DEFAULT"

/** Returns the reports of the backups that contain the keyspace. */
export const reportsOfKeyspace = (
  reports: ReadonlyArray<BackupReport>,
  name = defaultKeyspace
): ReadonlyArray<BackupReport> =>
  reports.filter(({ keyspace = defaultKeyspace }) => keyspace === (name || defaultKeyspace))

/**
 * True if the writer has stopped for longer than a running one may lag. One that has just stopped does not count,
 * because it may be stopping together with its cluster. `report` must be a result of `backupAsOf`.
 */
export const hasLongStopped = ({ interval_ms = 0, lag_ms, state }: BackupReport): boolean =>
  state === "stopped" && lag_ms > backupLagMsMax + interval_ms

/** The problem of a keyspace that none of the cluster's continuous backups contains. */
export const omittedKeyspace = (name = defaultKeyspace): BackupProblem => ({
  kind: "backup-stands",
  text: `no continuous backup contains the keyspace ${name}`,
  advice: `Run \`ctl --keyspace ${name} backup ARCHIVE --follow\` with an archive of its own.`
})

/** Returns the problem that a report shows, if any. `report` must be a result of `backupAsOf`. */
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
  if (place === "cluster" && report.is_withheld === true && state === "failing") {
    return stands(`the cluster does not serve${because}`, "The check of the archive is repeated.")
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
 * A request to the backup writer, which runs in the process that owns the directory, from another process. An earlier
 * release treats an unknown request as `status`.
 *
 * - `flush` is answered when the archive has all earlier commits.
 * - `vacancy` says that background work is waiting, so the writer should take over the archive if it has no live
 *   holder.
 * - `catch-up` is answered when a durable standby has all previously acknowledged writes.
 * - `stay ID` says that the `open` with this id would continue a durable backup after the owner has closed.
 * - `leave ID` says that the `open` with this id is closing.
 */
export type BackupRequest = "status" | "flush" | "vacancy" | "catch-up" | `${"stay" | "leave"} ${string}`

export interface BackupAnswer {
  readonly report: BackupReport
  /** True if another database may hold the archive, so that a write would first have to take it over. */
  readonly isStandby?: boolean
  /** If set, the reason why some acknowledged writes will never reach the archive. */
  readonly droppedBecause?: string | undefined
  /** True if the owner acknowledges a commit only when the archive has it. */
  readonly isDurable?: boolean
  /** Why a flush has failed. */
  readonly unsentBecause?: string | undefined
  /** True if the archive has every write, even if the flush has failed. Release 0.14 does not send it. */
  readonly hasSentAll?: boolean
  /** Why a catch-up has failed. */
  readonly behindBecause?: string | undefined
}

/**
 * Describes an object of the backup log in the leader's folder, so that other processes can check that they share the
 * folder. The protocol is in `SharedFolder.ts` of the package `backup`.
 */
export interface FolderSample {
  readonly number: number
  readonly checksum: string
  /** A value that changes if the folder or the object is moved or replaced. */
  readonly version: string
}

export interface FolderCheck {
  /** The process that asks, and its `backup.to`. */
  readonly address: string
  readonly to: string
  /**
   * The outcome of looking for a sample: `found`, or the sample that is missing in this process's folder. If absent,
   * the process is requesting a sample.
   */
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
