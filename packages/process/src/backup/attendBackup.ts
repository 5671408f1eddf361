/** What every process with `backup.to` does, whether it leads the schedulers or not. */
import { Context, Effect, Exit, Layer } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askLeader, askReports, sendReport, untilLeaderAnswers } from "./askLeader.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"
import { keepComparingFolder } from "./compareFolder.ts"

/** The leader's answer, with its reason, must arrive before this process gives up. */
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
 * Call it when the process serves at `address`, so that its finalizer runs before anything stops.
 *
 * - A leader with `backup.to` reports before it serves. So if there is no report, the leader lacks the setting, and this process
 *   makes the status say so.
 * - Another archive or a wrong key would show only when this process leads, so it checks them at its start.
 * - A stop waits until the archive has all commits. Followers wait too: if all nodes stop together, the leader needs their stores.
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

  /** Returns the leader's report, if it is about the same archive. */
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
      // An outage ends by itself, and the leader's retention may delete an object during this check.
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
    // The leader may have stopped first, and the next one continues the backup.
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
  // A process that has failed must end at once.
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) || Exit.hasInterrupts(exit) ? flush : Effect.void))
})
