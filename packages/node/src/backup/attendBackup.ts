/** The backup tasks of every process with `backup.to`, whether or not it leads the scheduler group. */
import { KvError } from "@reefkv/client"
import { backuppb } from "@reefkv/wire"
import { Effect, Exit, Fiber, Layer, Schedule, Scope } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askReports, sendReport, untilLeaderAnswers } from "./askLeader.ts"
import { type BackupValues, backupArchive, loadBackups } from "./backupArchive.ts"
import { keepComparingFolder } from "./compareFolder.ts"
import { connectForStop } from "./connectForStop.ts"
import { noteAll, type StopOptions, stopWithBackup } from "./stopWithBackup.ts"

/**
 * This process waits this much longer than the leader's own flush timeout, so that the leader's answer with its reason
 * arrives first.
 */
const answerMarginMs = 1_500
const retryMs = 250
/** How often the list of stores is read. A process that stops without a quorum can ask only the stores that it knows. */
const storesEveryMs = 60_000

/**
 * Starts this process's checks of the backup, and registers its part in the stop. Call it once the process serves at
 * `address`, so that this part runs before anything else stops.
 *
 * - A leader with `backup.to` saves a report before it serves. If there is no report, the leader therefore lacks the
 *   setting, and this process sends a report that says so.
 * - The process checks its archive and its key at the start, because a mistake would otherwise show only when it
 *   becomes the leader.
 * - A stop that takes the quorum away waits until the archive has all writes (stopWithBackup.ts). If it cannot, the
 *   scope closes with a defect of the type `KvError`, which makes the exit code 1.
 */
export const attendBackup = Effect.fnUntraced(function* (
  values: { readonly backup: BackupValues; readonly security: SecurityValues },
  address: string,
  { isWholeCluster = false, outlasting }: Partial<Omit<StopOptions, "timeoutMs">> = {}
) {
  const archive = yield* backupArchive(values.backup)
  if (archive === undefined) return
  const { flushMsMax, isFolder, readTimeline } = yield* loadBackups
  const security = yield* Layer.build(securityLayer(values.security))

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
  const cluster = yield* Effect.provide(connectForStop(address, archive.name, timeoutMs), security)
  const joining = yield* Effect.retry(cluster.stores, Schedule.spaced(retryMs)).pipe(
    Effect.flatMap((stores) => noteAll(cluster, stores, backuppb.StopStep.Return)),
    Effect.andThen(
      Effect.forever(Effect.delay(Effect.retry(cluster.stores, Schedule.spaced(storesEveryMs)), storesEveryMs))
    ),
    Effect.forkScoped
  )
  const options = { timeoutMs, isWholeCluster, outlasting: outlasting ?? (yield* Scope.fork(yield* Effect.scope)) }
  const outcomeTexts = {
    complete: `the backup to ${archive.name} has all acknowledged writes`,
    "handed-over": `the other nodes continue the backup to ${archive.name}`,
    withheld: `the cluster has not served, so it has nothing to send to ${archive.name}`
  }
  const stop = Effect.matchEffect(Effect.andThen(Fiber.interrupt(joining), stopWithBackup(cluster, address, options)), {
    onSuccess: (outcome) => Effect.logInfo(outcomeTexts[outcome]),
    onFailure: (why) => {
      const message = `the backup to ${archive.name} may lack acknowledged writes: ${why}. Keep the data directories: the backup continues when the cluster runs with backup.to`
      return Effect.die(new KvError({ reason: "refused", message }))
    }
  })
  // Skip this if the process has failed, because it must then exit at once.
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) || Exit.hasInterrupts(exit) ? stop : Effect.void))
})
