/** What every process with `backup.to` does, whether it leads the schedulers or not. */
import { Context, Effect, Exit, Layer } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askLeader, askReports, sendReport } from "./askLeader.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"

const announceEveryMs = 2_000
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
 * - A stop waits until the archive has all commits. Followers wait too: if all nodes stop together, the leader needs their stores.
 */
export const attendBackup = Effect.fnUntraced(function* (
  values: { readonly backup: BackupValues; readonly security: SecurityValues },
  address: string
) {
  const archive = yield* backupArchive(values.backup)
  if (archive === undefined) return
  const { flushMsMax } = yield* loadBackups
  const security = yield* Layer.build(securityLayer(values.security))
  const onIncomplete = yield* OnBackupIncomplete

  const announce = Effect.gen(function* () {
    if ((yield* askReports([address])).some(({ source }) => source === "option")) return
    const problem = `${address} has backup.to, but the leader of the schedulers has not`
    const nothing = { lag_ms: 0, restorable: [], reported_ms: 0 }
    yield* sendReport([address], {
      to: archive.name,
      source: "option",
      writer: address,
      state: "stopped",
      problem,
      ...nothing
    })
  })
  const untilAnnounced: Effect.Effect<void> = Effect.catch(announce, ({ message, reason }) =>
    reason === "unavailable"
      ? Effect.delay(untilAnnounced, announceEveryMs)
      : Effect.logError(`the backup to ${archive.name} does not run: ${message}`)
  )
  yield* Effect.forkScoped(Effect.provide(untilAnnounced, security))

  const timeoutMs = flushMsMax + answerMarginMs
  const ask = askLeader([address], { method: "POST", path: "/backups/flush", timeoutMs })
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
      onSuccess: () => Effect.logInfo(`the backup to ${archive.name} has all changes`),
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
