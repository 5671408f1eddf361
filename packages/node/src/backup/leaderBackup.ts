/**
 * The continuous backup of a cluster. The leader of the scheduler group runs the writer during its term, connected as a
 * client to its own port. It saves the writer's status in the scheduler once a second. A leader without `backup.to`
 * reports that nothing continues the backup.
 */
import type { Archive, BackupNotice } from "@reefkv/backup"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { MemberServerOptions } from "@reefkv/server"
import { ClientGate } from "@reefkv/server"
import { type BackupReport, causeOf, findBackupProblem, reportKey } from "@reefkv/wire"
import { Effect, Layer, Queue } from "effect"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"

const reportEveryMs = 1_000
/** While a backup makes no progress, the warning is logged again at this interval. */
const warnEveryMs = 600_000
/** The shorter interval after which a warning is logged if its cause has changed. */
const newCauseMsMin = 10_000
const bootstrapPollMs = 50
const noticesMax = 64
/**
 * The record that is set once `restore-if-empty` has run. Later leaders then serve at once, without contacting the
 * archive.
 */
const restoredRecord = "backup-restore-checked"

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
  if (last !== undefined) yield* report(scheduler, { ...last, state: "stopped", problem, restorable: [] })
  return { flush: Effect.succeed(problem) }
})

/**
 * Prepares the backup that this process runs when it leads. Fails if the settings are wrong. `name` identifies this
 * process in reports. The returned `gate` refuses clients during a restore.
 */
export const makeLeaderBackup = Effect.fnUntraced(function* (values: BackupValues, name: string) {
  const archive = yield* backupArchive(values)
  let whyClosed = values.restoreIfEmpty ? `the cluster is being restored from ${archive?.name}` : undefined

  const restoreOnce = Effect.fnUntraced(function* (
    scheduler: SchedulerServiceShape,
    from: Archive,
    connect: Connect,
    onNotice: (notice: BackupNotice) => void
  ) {
    const { describeRestored, restoreIfEmpty, restoreMessages } = yield* loadBackups
    const onProgress = restoreMessages(
      from.name,
      (message) => onNotice({ isWarning: false, message }),
      () => performance.now()
    )
    const restored = yield* restoreIfEmpty(yield* connect, from, { onProgress })
    if (restored !== undefined) {
      for (const line of `the cluster was empty: ${describeRestored(restored)}`.split("\n"))
        yield* Effect.logWarning(line)
    }
    yield* scheduler.putRecord(restoredRecord, Uint8Array.of(1))
    whyClosed = undefined
  })

  const runWriter = Effect.fnUntraced(function* (
    scheduler: SchedulerServiceShape,
    to: Archive,
    endpoint: Effect.Effect<string>
  ) {
    const { isFolder, keepBackup, makeSharedFolder } = yield* loadBackups
    const connect = connectTo(scheduler, endpoint)
    // Treat an unreadable record as absent. The restore then checks again, and finds that the cluster has data.
    const isChecked = yield* Effect.orElseSucceed(scheduler.getRecord(restoredRecord), () => undefined)
    if (isChecked !== undefined) whyClosed = undefined
    const notices = yield* Queue.sliding<BackupNotice>(noticesMax)
    const onNotice = (notice: BackupNotice): void => void Queue.offerUnsafe(notices, notice)
    const logNotice = ({ isWarning, message }: BackupNotice) =>
      isWarning ? Effect.logWarning(message) : Effect.logInfo(message)
    yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(notices), logNotice)))
    const last = scheduler.backups?.all().find(({ source }) => source === "option")
    if (last !== undefined && last.to !== to.name) {
      yield* Effect.logWarning(
        `the backup moves from ${last.to} to ${to.name}, which is the backup.to of this leader. ${last.to} gets no further changes`
      )
    }
    const kept = yield* keepBackup({
      archive: to,
      connect,
      restore: whyClosed === undefined ? undefined : restoreOnce(scheduler, to, connect, onNotice),
      keepMs: values.keepMs,
      intervalMs: values.intervalMs,
      source: "option",
      writer: name,
      hasRemoteFlushes: true,
      onNotice
    })
    const folder = isFolder(to.name) ? yield* makeSharedFolder(to.name, kept.newestNumber) : undefined
    const reportNow = Effect.suspend(() => {
      const others = folder?.withOtherFolder() ?? []
      return report(scheduler, { ...kept.report(), ...(others.length > 0 && { unshared_with: others.join(" and ") }) })
    })
    // Save the first report before the term's first request is served, so that a client's `open` cannot miss a running
    // restore.
    yield* reportNow
    yield* Effect.forkScoped(Effect.forever(Effect.delay(reportNow, reportEveryMs)))
    const flush = Effect.tap(kept.flush, () => reportNow)
    return { flush, checkFolder: folder?.check }
  })

  const startBackup: MemberServerOptions["startBackup"] = Effect.fnUntraced(function* (scheduler, endpoint) {
    const backup = yield* archive === undefined
      ? reportNoWriter(scheduler, name)
      : runWriter(scheduler, archive, endpoint)
    yield* Effect.forkScoped(logProblems(scheduler))
    return backup
  })
  return { startBackup, gate: Layer.succeed(ClientGate, { whyClosed: () => whyClosed }) }
})

const connectTo = Effect.fnUntraced(function* (scheduler: SchedulerServiceShape, endpoint: Effect.Effect<string>) {
  const { connectEndpoint, passingGate } = yield* loadBackups
  while (!(yield* scheduler.isBootstrapped)) yield* Effect.sleep(bootstrapPollMs)
  return yield* passingGate(connectEndpoint({ endpoints: [yield* endpoint] }))
})
type Connect = ReturnType<typeof connectTo>
