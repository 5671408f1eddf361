/**
 * The continuous backup of a cluster. The leader of the schedulers runs the writer for the time of its term, as a client of its own
 * port, and reports to itself once a second. A leader without `backup.to` reports that nothing continues the backup.
 */
import type { Archive, BackupNotice } from "@reefkv/backup/internal"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { MemberServerOptions } from "@reefkv/server"
import { ClientGate, FlushesRawKeys } from "@reefkv/server/internal"
import { type BackupReport, causeOf, findBackupProblem, reportKey } from "@reefkv/wire/internal/backupReport"
import { Effect, Layer, Queue } from "effect"
import { answeredTogether } from "./answeredTogether.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"

const reportEveryMs = 1_000
/** While a backup stands still, the log repeats that at this interval. */
const warnEveryMs = 600_000
/** A problem with a new cause is logged after this time. */
const newCauseMsMin = 10_000
const bootstrapPollMs = 50
const noticesMax = 64
/** Set when `restore-if-empty` has done its work. Later leaders then serve at once, and need no archive for that. */
const restoredRecord = "backup-restore-checked"

/** A report fails if the term is ending or the disk is full. Both have their own lines in the log. */
const report = (scheduler: SchedulerServiceShape, next: BackupReport) =>
  Effect.catch(scheduler.backups?.report(next) ?? Effect.void, ({ message }) =>
    Effect.logDebug(`the backup's report was not saved: ${message}`)
  )

/** Also for backups of `ctl backup --follow`. */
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

/** Fails if the settings are wrong. `name` says which process this is. `gate` keeps clients away during a restore. */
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
    const { flushMsMax, isFolder, keepBackup, makeSharedFolder } = yield* loadBackups
    const connect = connectTo(scheduler, endpoint)
    // If the record cannot be read, the restore checks again that the cluster has data.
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
    // The first report precedes the first request of the term, so `open` cannot miss a restore.
    yield* reportNow
    yield* Effect.forkScoped(Effect.forever(Effect.delay(reportNow, reportEveryMs)))
    const reported = (flush: typeof kept.flush) => Effect.tap(flush, () => reportNow)
    const ofNodes = answeredTogether(reported(kept.flush), flushMsMax)
    const flush = FlushesRawKeys.use((withRawKeys) => (withRawKeys ? reported(kept.flushAll) : ofNodes))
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
