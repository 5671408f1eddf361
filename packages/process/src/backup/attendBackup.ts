/** The backup tasks of every process with `backup.to`, whether or not it leads the scheduler group. */
import { Context, Effect, Exit, Layer } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askLeader, askReports, sendReport, untilLeaderAnswers } from "./askLeader.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"
import { keepComparingFolder } from "./compareFolder.ts"

/**
 * This process waits this much longer than the leader's own flush timeout, so that the leader's answer with its reason
 * arrives first.
 */
const answerMarginMs = 500
const retryMs = 100

/** Receives the message if a process stops before the archive has all changes. By default it is logged. */
export const OnBackupIncomplete = Context.Reference<(message: string) => Effect.Effect<void>>(
  "@reefkv/process/OnBackupIncomplete",
  {
    defaultValue: () => Effect.logError
  }
)

/**
 * Starts this process's checks of the backup, and registers a flush for its stop. Call it once the process serves at
 * `address`, so that the flush runs before anything else stops.
 *
 * - A leader with `backup.to` saves a report before it serves. If there is no report, the leader therefore lacks the
 *   setting, and this process sends a report that says so.
 * - The process checks its archive and its key at the start, because a mistake would otherwise show only when it
 *   becomes the leader.
 * - A stop waits until the archive has all commits. Followers wait too, because the leader needs their stores if all
 *   nodes stop together.
 */
export const attendBackup = Effect.fnUntraced(function* (
  values: { readonly backup: BackupValues; readonly security: SecurityValues },
  address: string
) {
  const archive = yield* backupArchive(values.backup)
  if (archive === undefined) return
  const { flushMsMax, isFolder, readTimeline } = yield* loadBackups
  const security = yield* Layer.build(securityLayer(values.security))
  const onIncomplete = yield* OnBackupIncomplete

  /**
   * Compares this process's archive with the leader's. Returns the leader's report if both are the same, and otherwise
   * reports the mismatch.
   */
  const compare = Effect.gen(function* () {
    const known = (yield* askReports([address])).find(({ source }) => source === "option")
    if (known?.to === archive.name) return known
    if (known === undefined) {
      const problem = `${address} has backup.to set, but the leader of the schedulers does not`
      const nothing = { lag_ms: 0, restorable: [], reported_ms: 0 }
      const stopped = { to: archive.name, source: "option", writer: address, state: "stopped", problem } as const
      yield* sendReport([address], { ...stopped, ...nothing })
    } else {
      yield* Effect.logError(
        `the backup to ${archive.name} does not run, because the cluster's backup goes to ${known.to}. Give every node the same backup.to`
      )
    }
    return undefined
  })
  const cannotContinue = (why: string) => `this process cannot continue the backup when it leads the schedulers: ${why}`
  const checkSettings = Effect.gen(function* () {
    const known = yield* untilLeaderAnswers(compare)
    const isEmpty = (yield* readTimeline(archive)) === undefined
    if (isEmpty && known?.state === "following") {
      const why = `${archive.name} is empty here, but not for ${known.writer}. All machines must reach the same archive`
      yield* Effect.logError(cannotContinue(why))
    }
  }).pipe(
    Effect.catch(({ _tag, message, reason }) => {
      if (_tag === "KvError") return Effect.logError(`the backup to ${archive.name} does not run: ${message}`)
      // Only warn about errors that may be transient: an outage ends by itself, and the leader's retention may delete
      // an object during this check.
      const mayPass = _tag !== "ArchiveError" || reason === "unreachable"
      return mayPass
        ? Effect.logWarning(`the archive cannot be checked: ${message}`)
        : Effect.logError(cannotContinue(message))
    })
  )
  yield* Effect.forkScoped(Effect.provide(checkSettings, security))
  if (isFolder(archive.name))
    yield* Effect.forkScoped(Effect.provide(keepComparingFolder(archive.name, address), security))

  const timeoutMs = flushMsMax + answerMarginMs
  const ask = askLeader([address], {
    method: "POST",
    path: `/backups/flush?to=${encodeURIComponent(archive.name)}`,
    timeoutMs
  })
  const flush = ask.pipe(
    // Retry once, because the leader may have stopped first, and the next leader continues the backup.
    Effect.catchIf(
      ({ reason }) => reason === "unavailable",
      () => Effect.delay(ask, retryMs)
    ),
    Effect.mapError(({ message }) => message),
    Effect.timeoutOrElse({
      duration: timeoutMs,
      orElse: () => Effect.fail("the leader of the schedulers has not answered")
    }),
    Effect.matchEffect({
      onSuccess: () =>
        Effect.logInfo(`the backup to ${archive.name} has all changes of transactions from before the stop began`),
      onFailure: (why) =>
        onIncomplete(
          `the backup to ${archive.name} may lack the last changes: ${why}. It continues when the cluster runs with backup.to`
        )
    }),
    Effect.provide(security)
  )
  // Skip the flush if the process has failed, because it must then exit at once.
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) || Exit.hasInterrupts(exit) ? flush : Effect.void))
})
