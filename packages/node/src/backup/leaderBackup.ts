/**
 * The continuous backup of a cluster. The leader of the scheduler group runs the writer during its term, connected as a
 * client to its own port. It saves the writer's status in the scheduler once a second. A leader without `backup.to`
 * reports that nothing continues the backup. ClusterStart.ts decides when the writer starts, and when the cluster serves.
 */
import type { Archive, BackupEndpoint, BackupNotice, KeptBackup, RestoreProgress } from "@reefkv/backup"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { MemberServerOptions } from "@reefkv/server"
import { ClientGate } from "@reefkv/server"
import { type BackupReport, causeOf, findBackupProblem, parseBackupReport, reportKey } from "@reefkv/wire"
import { Effect, Layer, Option, Queue, Schedule, Schema } from "effect"
import { makeAskStores } from "./askStores.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"
import { ClusterStart, type Hold } from "./ClusterStart.ts"

const reportEveryMs = 1_000
/** While a backup makes no progress, the warning is logged again at this interval. */
const warnEveryMs = 600_000
/** The shorter interval after which a warning is logged if its cause has changed. */
const newCauseMsMin = 10_000
const bootstrapPollMs = 50
const noticesMax = 64
/**
 * The record that is set once `restore-if-empty` has run. Later starts never restore, and leaders of release 0.14
 * serve at once.
 */
const restoredRecord = "backup-restore-checked"
/** Keeps the report of release 0.14 until the cluster serves, because every leader replaces the report itself. */
const earlierReportRecord = "backup-earlier-report"
const parseJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/**
 * Saves a status report. That fails if the term is ending or the disk is full. Both causes are logged elsewhere, so the
 * failure is only logged at debug level.
 */
const report = (scheduler: SchedulerServiceShape, next: BackupReport) =>
  Effect.catch(scheduler.backups?.report(next) ?? Effect.void, ({ message }) =>
    Effect.logDebug(`the backup's report was not saved: ${message}`)
  )

/** Logs a warning for each backup that makes no progress, including the backups of `ctl backup --follow`. */
const logProblems = Effect.fnUntraced(function* (scheduler: SchedulerServiceShape) {
  const warned = new Map<string, { readonly atMs: number; readonly cause: string }>()
  for (;;) {
    for (const one of scheduler.backups?.all() ?? []) {
      const found = findBackupProblem(one, "cluster")
      if (found?.kind === "backup-stands") {
        const [last, cause] = [warned.get(reportKey(one)), causeOf(found.text)]
        const pauseMs = last?.cause === cause ? warnEveryMs : newCauseMsMin
        if (last !== undefined && one.reported_ms - last.atMs < pauseMs) continue
        warned.set(reportKey(one), { atMs: one.reported_ms, cause })
        yield* Effect.logWarning(`${found.text}. ${found.advice}`)
      } else if (one.state === "following" && warned.delete(reportKey(one))) {
        yield* Effect.logInfo(`the backup to ${one.to} has caught up`)
      }
    }
    yield* Effect.sleep(reportEveryMs)
  }
})

const reportNoWriter = Effect.fnUntraced(function* (scheduler: SchedulerServiceShape, name: string) {
  const last = scheduler.backups?.all().find(({ source }) => source === "option")
  const problem = `${name} leads the schedulers, and has no backup.to`
  if (last !== undefined)
    yield* report(scheduler, { ...last, state: "stopped", problem, restorable: [], is_withheld: false })
  return { flush: Effect.succeed(problem) }
})

/** Returns the cluster's last report from before its first start with this check. See `checkStart` of @reefkv/backup. */
const keepEarlierReport = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  last: BackupReport | undefined
) {
  const kept = yield* scheduler.getRecord(earlierReportRecord)
  if (kept !== undefined) return parseBackupReport(Option.getOrUndefined(parseJson(Buffer.from(kept).toString())))
  const earlier = last?.state === "restoring" ? undefined : last
  yield* scheduler.putRecord(earlierReportRecord, Buffer.from(JSON.stringify(earlier ?? null)))
  return earlier
})

const makeNotices = Effect.gen(function* () {
  const notices = yield* Queue.sliding<BackupNotice>(noticesMax)
  const logNotice = ({ isWarning, message }: BackupNotice) =>
    isWarning ? Effect.logWarning(message) : Effect.logInfo(message)
  yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(notices), logNotice)))
  return (notice: BackupNotice): void => void Queue.offerUnsafe(notices, notice)
})

interface Leader {
  readonly values: BackupValues
  readonly name: string
  readonly archive: Archive
}

/** Starts the backup's part of one term. */
const leadBackup = Effect.fnUntraced(function* (
  { archive, name, values }: Leader,
  scheduler: SchedulerServiceShape,
  endpoint: Effect.Effect<string>
) {
  const backups = yield* loadBackups
  const connect = connectTo(scheduler, endpoint)
  const onNotice = yield* makeNotices
  const last = scheduler.backups?.saved().find(({ source }) => source === "option")
  if (last !== undefined && last.to !== archive.name) {
    yield* Effect.logWarning(
      `the backup moves from ${last.to} to ${archive.name}, which is the backup.to of this leader. ${last.to} gets no further changes`
    )
  }
  // Treat an unreadable record as absent. The restore then checks again, and finds that the cluster has data.
  const isChecked = yield* Effect.orElseSucceed(scheduler.getRecord(restoredRecord), () => undefined)
  let mayRestore = values.restoreIfEmpty && isChecked === undefined
  let earlier = yield* Effect.catch(keepEarlierReport(scheduler, last), ({ message }) =>
    Effect.as(Effect.logDebug(`the backup's earlier report was not kept: ${message}`), undefined)
  )
  const restore = (onRestoring: (hasProgress: boolean) => void) =>
    Effect.fnUntraced(function* (target: BackupEndpoint) {
      onRestoring(false)
      const tell = (message: string) => onNotice({ isWarning: false, message })
      const logProgress = backups.restoreMessages(archive.name, tell, () => performance.now())
      const onProgress = (progress: RestoreProgress): void => {
        onRestoring(progress.step !== "wait")
        logProgress(progress)
      }
      const restored = yield* backups.restoreIfEmpty(target, archive, { onProgress })
      if (restored === undefined) return
      for (const line of `the cluster was empty: ${backups.describeRestored(restored)}`.split("\n"))
        yield* Effect.logWarning(line)
    })
  const writerOver = (connectWriter: typeof connect) =>
    backups.keepBackup({
      archive,
      connect: connectWriter,
      keepMs: values.keepMs,
      intervalMs: values.intervalMs,
      source: "option",
      writer: name,
      hasRemoteFlushes: true,
      isServing: (): boolean => start.isServing(),
      onNotice
    })

  const folder = backups.isFolder(archive.name)
    ? yield* backups.makeSharedFolder(archive.name, (): number | undefined => start.writer()?.newestNumber())
    : undefined
  const currentReport = (): BackupReport => {
    const others = folder?.withOtherFolder() ?? []
    const own = start.writer()?.report() ?? reportBeforeWriter(archive.name, name, start.hold())
    return { ...own, ...(others.length > 0 && { unshared_with: others.join(" and ") }) }
  }
  const reportNow = Effect.suspend(() => report(scheduler, currentReport()))
  const isWithheld =
    !(yield* scheduler.isBootstrapped) || last?.is_withheld === true || (mayRestore && last?.state === "restoring")
  const saveServing = Effect.gen(function* () {
    if (mayRestore) yield* scheduler.putRecord(restoredRecord, Uint8Array.of(1))
    mayRestore = false
    if (earlier !== undefined) yield* scheduler.putRecord(earlierReportRecord, Buffer.from("null"))
    earlier = undefined
    const wasWithheld = scheduler.backups?.saved().some(({ is_withheld }) => is_withheld === true)
    if (wasWithheld === true) yield* scheduler.backups?.report(currentReport()) ?? Effect.void
  })
  const start: ClusterStart<KeptBackup> = new ClusterStart({
    archiveName: archive.name,
    hold: isWithheld ? { isRestoring: mayRestore } : undefined,
    askStores: yield* makeAskStores(scheduler),
    startWriter: writerOver(Effect.tap(connect, (target) => backups.recordServingUnlessJoined(target, archive))),
    attempt: (isHeld, onRestoring) =>
      backups.startCluster({
        archive,
        isFirstStart: last === undefined,
        connect,
        connectAsRaw: connectTo(scheduler, endpoint, { assumesRaw: true }),
        restore: mayRestore ? restore(onRestoring) : undefined,
        startWriter: writerOver(connect),
        reports: earlier === undefined ? [] : [earlier],
        isWithheld: isHeld
      }),
    save: reportNow,
    saveServing: Effect.orDie(Effect.retry(saveServing, Schedule.spaced(reportEveryMs))),
    flushMsMax: backups.flushMsMax
  })
  // Save the first report before the term's first request is served, so that a client's `open` cannot miss a running
  // restore.
  yield* reportNow
  yield* Effect.forkScoped(start.run())
  yield* Effect.forkScoped(Effect.forever(Effect.delay(reportNow, reportEveryMs)))
  const flush = Effect.tap(
    Effect.suspend(() => start.flush()),
    () => reportNow
  )
  return { start, backup: { flush, close: start.close(), checkFolder: folder?.check } }
})

/**
 * Prepares the backup that this process runs when it leads. Fails if the settings are wrong. `name` identifies this
 * process in reports. The returned `gate` keeps clients out of a starting cluster.
 */
export const makeLeaderBackup = Effect.fnUntraced(function* (values: BackupValues, name: string) {
  const archive = yield* backupArchive(values)
  const leader = archive && { values, name, archive }
  let start: ClusterStart<KeptBackup> | undefined
  const startBackup: MemberServerOptions["startBackup"] = Effect.fnUntraced(function* (scheduler, endpoint) {
    const led = leader && (yield* leadBackup(leader, scheduler, endpoint))
    start = led?.start
    const backup = led?.backup ?? (yield* reportNoWriter(scheduler, name))
    yield* Effect.forkScoped(logProblems(scheduler))
    return backup
  })
  const gate = Layer.succeed(ClientGate, {
    whyClosed: () => start?.whyClosed(),
    whyWithheld: () => start?.whyWithheld(),
    whyUnready: () => start?.whyUnready(),
    onStoreAsks: () => start?.onStoreAsks(),
    onRestoreEnds: () => start?.onRestoreEnds()
  })
  return { startBackup, gate }
})

const reportBeforeWriter = (to: string, writer: string, hold: Hold | undefined): BackupReport => ({
  ...{ to, source: "option", writer, lag_ms: 0, restorable: [], reported_ms: 0 },
  state: hold?.isRestoring === true ? "restoring" : hold?.problem === undefined ? "starting" : "failing",
  ...(hold !== undefined && { is_withheld: true }),
  ...(hold?.problem !== undefined && { problem: hold.problem })
})

const connectTo = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  endpoint: Effect.Effect<string>,
  { assumesRaw = false } = {}
) {
  const { connectEndpoint, passingGate } = yield* loadBackups
  while (!(yield* scheduler.isBootstrapped)) yield* Effect.sleep(bootstrapPollMs)
  return yield* passingGate(connectEndpoint({ endpoints: [yield* endpoint], assumesRaw }))
})
