/**
 * `backup --follow` runs a continuous backup in this process. `backup --forget` removes a stopped backup from the
 * status.
 */

import { createHash } from "node:crypto"
import { hostname } from "node:os"
import { resolve } from "node:path"
import type { Archive, BackupEndpoint } from "@reefkv/backup"
import { askLeader, askReports, Shell, sendReport, textFlag } from "@reefkv/node"
import {
  type BackupReport,
  backupAsOf,
  backupIntervalMs,
  backupIntervalText,
  defaultKeyspace,
  findBackupProblem,
  isBackupInterval,
  messageOf,
  parseDuration,
  terminalLine
} from "@reefkv/wire"
import { Console, Effect, Option, Scope } from "effect"
import { Flag } from "effect/cli"
import { type ArchiveFlags, accessOf } from "../archiveFlags.ts"
import { backupLine } from "../backupLine.ts"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { backups, openEndpoint } from "../openEndpoint.ts"
import { addressesIn } from "../PdApi.ts"
import { print, root } from "../root.ts"

const reportEveryMs = 1_000
const flushCheckMs = 250
const startCheckMs = 50
const keepMsDefault = 30 * 86_400_000

export const followFlags = {
  follow: switchFlag(
    "follow",
    "Keep running, and send every change to the archive: a continuous backup. Ctrl-C uploads the remaining changes and stops"
  ),
  keep: textFlag("keep").pipe(
    Flag.withDescription(
      "With --follow: the retention period. Any moment within it can be restored. The default is 30d"
    ),
    Flag.optional
  ),
  interval: textFlag("interval").pipe(
    Flag.withDescription("With --follow: the time between two uploads of changes. The default is 750ms"),
    Flag.optional
  ),
  // The user must name the machine, because an empty folder on a second machine looks the same as an emptied folder in
  // a new container.
  machine: textFlag("machine").pipe(
    Flag.withDescription(
      "With --follow: a permanent name for this machine. Use it if several machines back up to local folders with the same path"
    ),
    Flag.optional
  ),
  forget: switchFlag(
    "forget",
    "End a continuous backup whose writer was stopped. The status stops reporting it, and the archive stays as it is"
  )
}

const failedWith = (message: string) => (error: unknown) => new CtlError({ message: `${message}: ${messageOf(error)}` })

const makeWarnOnce = () => {
  let lastWarning = ""
  return ({ message }: CtlError) => {
    const isNew = message !== lastWarning
    lastWarning = message
    return isNew ? Console.error(`warning: ${terminalLine(message)}`) : Effect.void
  }
}

const knownReports = Effect.fnUntraced(function* ({ reports }: BackupEndpoint) {
  if (reports !== undefined) return yield* reports.all
  const { data, pd } = yield* root
  if (Option.isNone(data)) return yield* askReports(addressesIn(pd))
  const { readReports } = yield* backups
  return yield* Effect.try({
    try: () => readReports(data.value).map((report) => backupAsOf(report, Date.now())),
    catch: failedWith(data.value)
  })
})

/**
 * Returns a function that saves the backup's report in the database, so that the status shows the backup even after
 * this command has died.
 */
const makeSaver = Effect.fnUntraced(function* ({ reports }: BackupEndpoint) {
  const { data, pd } = yield* root
  if (Option.isNone(data))
    return (report: BackupReport) =>
      Effect.mapError(
        reports?.save(report) ?? sendReport(addressesIn(pd), report),
        failedWith("the cluster's status cannot show this backup")
      )
  const saver = new (yield* backups).ReportSaver(resolve(data.value))
  return (report: BackupReport) =>
    Effect.try({ try: () => saver.save(report), catch: failedWith("the directory's status cannot show this backup") })
})

const follow = Effect.fnUntraced(function* (archive: Archive, { interval, keep, machine }: FollowFlags) {
  const keepMs = Option.isSome(keep) ? parseDuration(keep.value) : keepMsDefault
  if (keepMs === undefined || keepMs < 1_000) {
    return yield* new CtlError({
      message: `--keep: expected a time such as 12h or 30d, got ${JSON.stringify(Option.getOrNull(keep))}`,
      exitCode: 2
    })
  }
  const intervalMs = Option.isSome(interval) ? parseDuration(interval.value) : backupIntervalMs.default
  if (intervalMs === undefined || !isBackupInterval(intervalMs)) {
    return yield* new CtlError({
      message: `--interval: expected ${backupIntervalText}, got ${JSON.stringify(Option.getOrNull(interval))}`,
      exitCode: 2
    })
  }
  const place = Option.isSome((yield* root).data) ? "directory" : "cluster"
  // Open the endpoint in a scope that is forked now. A client adds each connection to its scope on first use, so in the
  // command's own scope the connections would close before the last flush.
  const endpoint = yield* Scope.provide(openEndpoint(), yield* Scope.fork(yield* Effect.scope))
  if (endpoint.data.isTikv && endpoint.data.openCommitFeed === undefined) {
    return yield* new CtlError({
      message:
        "this TiKV has raw keys and storage.api-version = 1, so following its changes would crash its stores. Take backups without --follow"
    })
  }
  // Refuse to start if the archive already has a writer, because two writers would keep fencing each other. A scheduler
  // leader of an earlier release has no reports; then the check is skipped, and fencing still protects the archive.
  const reports = yield* Effect.orElseSucceed(knownReports(endpoint), () => [])
  const other = reports.find(
    ({ source, state, to }) => to === archive.name && source === "option" && state !== "stopped"
  )
  if (other !== undefined) {
    return yield* new CtlError({
      message: `${other.writer} already writes the backup to ${other.to}: name another archive`
    })
  }
  const save = yield* makeSaver(endpoint)
  const kept = yield* (yield* backups).keepBackup({
    archive: Option.isSome(machine)
      ? { ...archive, place: createHash("sha256").update(machine.value).digest("hex") }
      : archive,
    // An endpoint that was opened on an empty cluster with API version V1 does not read raw keys.
    connect: Effect.flatMap(endpoint.data.hasBecomeRaw ?? Effect.succeed(false), (hasBecomeRaw) =>
      hasBecomeRaw ? openEndpoint() : Effect.succeed(endpoint)
    ),
    intervalMs,
    keepMs,
    source: "follow",
    writer: `\`ctl backup --follow\` on ${Option.getOrElse(machine, hostname)}`,
    onNotice: ({ isWarning, message }) => console.error(terminalLine(isWarning ? `warning: ${message}` : message))
  })
  // If the first attempt fails, for example with a wrong archive or key, the command fails. Only a backup that has
  // started waits for an unavailable archive.
  while (kept.report().state === "starting") yield* Effect.sleep(startCheckMs)
  const first = kept.report()
  if (first.state === "failing") return yield* new CtlError({ message: first.problem ?? "the backup cannot begin" })
  const warnOnce = makeWarnOnce()
  yield* Effect.addFinalizer(
    Effect.fnUntraced(function* () {
      const why = yield* kept.flush
      const report = kept.report()
      yield* Effect.catch(save({ ...report, state: "stopped", problem: `${report.writer} was stopped` }), warnOnce)
      if (why !== undefined) {
        // Returning without `hasFinished` makes the exit code report an interrupted command.
        return yield* Console.error(
          terminalLine(`error: the backup to ${archive.name} may lack the last changes: ${why}`)
        )
      }
      yield* Console.error(`the backup to ${terminalLine(archive.name)} has all changes from before the stop began`)
      yield* (yield* Shell).hasFinished ?? Effect.void
    })
  )
  const keyspace = Option.getOrUndefined((yield* root).keyspace)
  if (endpoint.reports !== undefined || (keyspace ?? defaultKeyspace) !== defaultKeyspace) {
    yield* (yield* backups)
      .answerFlushes(endpoint.reports?.records ?? endpoint.records, kept.flush, keyspace)
      .pipe(
        Effect.mapError(failedWith("calls of flushBackup cannot be answered")),
        Effect.catch(makeWarnOnce()),
        Effect.delay(flushCheckMs),
        Effect.forever,
        Effect.forkScoped
      )
  }
  for (let told = ""; ; yield* Effect.sleep(reportEveryMs)) {
    const report = kept.report()
    yield* Effect.catch(save(report), warnOnce)
    const found = findBackupProblem(report, place)
    const state = `${report.state} ${found?.kind} ${report.problem}`
    if (state !== told)
      yield* print(report, () => terminalLine(found?.kind === "backup-stands" ? found.text : backupLine(report)))
    told = state
  }
})

const forget = Effect.fnUntraced(function* (archive: Archive) {
  const { data, pd } = yield* root
  const { forgetArchive, forgetHandovers, forgetReport } = yield* backups
  const to = archive.name
  const endpoint = yield* openEndpoint()
  const reports = yield* knownReports(endpoint)
  const named = reports.filter((report) => report.to === to)
  const stopped = named.filter(({ state }) => state === "stopped")
  const running = named.filter(({ state }) => state !== "stopped")
  const [found] = named
  if (found !== undefined && stopped.length === 0) {
    return yield* new CtlError({
      message: `${found.writer} still writes the backup to ${to}: stop it, or remove its option, first`
    })
  }
  yield* forgetArchive(endpoint, archive, running)
  if (found === undefined) {
    const known = reports.length === 0 ? "" : `, but to ${reports.map((report) => report.to).join(" and ")}`
    return yield* new CtlError({ message: `the status has no continuous backup to ${to}${known}` })
  }
  if (Option.isSome(data) && stopped.some(({ source }) => source === "option")) yield* forgetHandovers(endpoint)
  yield* Option.isSome(data)
    ? Effect.try({ try: () => forgetReport(data.value, to), catch: failedWith(data.value) })
    : (endpoint.reports?.forget(stopped) ??
      askLeader(addressesIn(pd), { method: "DELETE", path: `/backups?to=${encodeURIComponent(to)}&stopped` }))
  const rest = running.length === 0 ? "" : " The running followers with this path continue."
  yield* print({ forgotten: to }, () => `The backup to ${to} is forgotten. The archive is unchanged.${rest}`)
})

interface FollowFlags {
  readonly follow: boolean
  readonly forget: boolean
  readonly interval: Option.Option<string>
  readonly keep: Option.Option<string>
  readonly machine: Option.Option<string>
}

export const isContinuous = (flags: FollowFlags): boolean =>
  flags.follow || flags.forget || [flags.keep, flags.interval, flags.machine].some(Option.isSome)

/**
 * Validates the flags and runs `--follow` or `--forget`. `hasManualFlags` is true if the command line also has flags of
 * a manual backup.
 */
export const continuousBackup = Effect.fnUntraced(function* (
  location: string,
  flags: FollowFlags & ArchiveFlags,
  hasManualFlags: boolean
) {
  const usage = (message: string) => new CtlError({ message, exitCode: 2 })
  if (flags.follow && flags.forget) return yield* usage("--follow and --forget cannot be used together")
  if (!flags.follow && Option.isSome(flags.keep)) return yield* usage("--keep needs --follow")
  if (!flags.follow && Option.isSome(flags.interval)) return yield* usage("--interval needs --follow")
  if (!flags.follow && Option.isSome(flags.machine)) return yield* usage("--machine needs --follow")
  if (hasManualFlags) return yield* usage("--since and --keep-hours are for a manual backup, not for a continuous one")
  const { continuousLocation, isFolder, openLocation } = yield* backups
  if (Option.isSome(flags.machine) && (Option.isSome((yield* root).data) || !isFolder(location))) {
    return yield* usage("--machine is only for the backup of a cluster to a folder")
  }
  const access = yield* accessOf(flags)
  const parsed = continuousLocation(location, Option.getOrUndefined((yield* root).data))
  const opening = Effect.flatMap(Effect.fromResult(parsed), (absolute) => openLocation(absolute, access))
  const archive = yield* Effect.mapError(opening, ({ message }) => usage(message))
  return yield* flags.follow ? follow(archive, flags) : forget(archive)
})
