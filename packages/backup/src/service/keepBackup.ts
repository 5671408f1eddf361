/**
 * Keeps a writer running until the scope closes, and says how it is doing. A directory's owner, the leader of the schedulers and
 * `ctl backup --follow` all use it.
 *
 *    connect ─▶ restore, if asked ─▶ the writer runs;   after a failure: pause ─▶ connect
 */
import type { Archive } from "@reefkv/archive/internal"
import { type BackupReport, backupIntervalMs, backupIntervalsMax } from "@reefkv/wire/internal/backupReport"
import { Cause, Clock, Duration, Effect, Latch, type Scope } from "effect"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { isDamageProblem } from "../endpoint/storeDamage.ts"
import type { Handover } from "../handover/Handover.ts"
import type { LogHead } from "../log/LogObject.ts"
import type { BackupStatus, WriterEvent } from "../writer/BackupStatus.ts"
import { runWriter, type Writer } from "../writer/runWriter.ts"
import { checkServer } from "./checkServer.ts"

/** How long a process that stops waits for the archive. Docker kills a container after 10 s, and the message must come first. */
export const flushMsMax = 8_000
/** A close waits for the check of the server, because a short-lived program would otherwise begin it at each start. */
const checkAtCloseMsMax = 4_000
/** The uploads of that check take most of a slow line, so it may run beside a flush only for this long. */
const checkBesideFlushMsMax = 2_000
const checkBesideRemoteFlushMsMax = 250
const checkForStatusMsMax = 1_000
const pauseMsMin = 500
const pauseMsMax = 30_000
const flushCheckMs = 25
/** A cluster that is starting fails some calls. That is reported only if it lasts. */
const quietFailuresMax = 3

interface Failure {
  readonly _tag: string
  readonly message: string
}

export interface KeepOptions<R> extends Pick<BackupReport, "source" | "writer"> {
  readonly archive: Archive
  readonly connect: Effect.Effect<BackupEndpoint, Failure, R | Scope.Scope>
  /** Runs before the first writer, and is repeated until it succeeds. */
  readonly restore?: Effect.Effect<void, Failure, R | Scope.Scope> | undefined
  /** For an embedded database with `restoreIfEmpty`. It decides when the writer runs. */
  readonly handover?: Handover | undefined
  readonly keepMs: number
  readonly intervalMs?: number | undefined
  /** Flushes come from clients and nodes with their own timeouts, so the check of the server gives way almost at once. */
  readonly hasRemoteFlushes?: boolean
  /** Each commit waits for an upload, so the check of the server gets only as much time as beside a flush. */
  readonly isDurable?: boolean
  readonly onNotice: (notice: BackupNotice) => void
}

/** Something that the writer has done. A warning means that some times cannot be restored, or are at risk. */
export interface BackupNotice {
  readonly type?: "base" | "gap" | "superseded" | "taken" | "damaged" | "warning"
  readonly isWarning: boolean
  readonly message: string
}

export interface KeptBackup {
  report(): BackupReport
  /** The number of the last object of the log, once a writer has accepted the archive. */
  newestNumber(): number | undefined
  /** Waits briefly for a check of the server that has just begun, so that the next report has its warning. */
  readonly awaitServerCheck: Effect.Effect<void>
  /** Sends all that has committed. If the archive is refused or the database is damaged, or after `flushMsMax`, it returns the reason. */
  readonly flush: Effect.Effect<string | undefined>
  /** The same, with the raw keys of a cluster. */
  readonly flushAll: Effect.Effect<string | undefined>
  /** The flush before a close. It also releases the archive to the next container. */
  readonly finish: Effect.Effect<string | undefined>
}

const isWorking = (status: BackupStatus | undefined): boolean =>
  status?.state === "base" || status?.state === "following"

export const keepBackup = Effect.fnUntraced(function* <R>(
  options: KeepOptions<R>
): Effect.fn.Return<KeptBackup, never, R | Scope.Scope> {
  const { archive, intervalMs = backupIntervalMs.default, keepMs, source, writer } = options
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  let restore = options.restore
  let running: Writer | undefined
  /** The last failure, until a writer works again. */
  let problem: string | undefined
  let failures = 0
  /** The number of attempts that have begun, and the last one whose writer has stopped. */
  let attempts = 0
  let stoppedAttempt = 0
  const endOfPause = Latch.makeUnsafe(false)
  /** What the earlier writers have reached. */
  let currentAtMs = nowMs()
  let restorable: BackupReport["restorable"] = []
  let newest: LogHead | undefined
  const server = yield* checkServer(
    archive,
    () => isWorking(running?.status()),
    (message) => options.onNotice({ type: "warning", isWarning: true, message })
  )
  if (options.isDurable) yield* Effect.forkScoped(server.stopAfter(checkBesideFlushMsMax))

  const report = (): BackupReport => {
    const status = running?.status()
    const works = isWorking(status)
    if (works) problem = undefined
    if (status?.state === "following") failures = 0
    if (status !== undefined && (works || status.restorable.length > 0)) {
      currentAtMs = nowMs() - status.lagMs
      restorable = status.restorable
        .slice(-backupIntervalsMax)
        .map(({ from, until }) => ({ from_ms: from, until_ms: until }))
    }
    const cause = status?.problem ?? problem
    const warning = server.warning()
    const failing = status?.state === "failing" || status?.state === "stopped" || problem !== undefined
    return {
      to: archive.name,
      source,
      writer,
      ...(archive.place !== undefined && newest !== undefined && { log: newest.log, place: archive.place }),
      state: restore !== undefined ? "restoring" : failing ? "failing" : (status?.state ?? "starting"),
      lag_ms: Math.max(0, Math.round(nowMs() - currentAtMs)),
      ...(intervalMs > backupIntervalMs.default && { interval_ms: intervalMs }),
      restorable,
      ...(cause !== undefined && { problem: cause }),
      ...(warning !== undefined && { warning }),
      reported_ms: nowMs()
    }
  }

  /** Each new writer finds the same loss. */
  let reportedLoss: string | undefined
  const onEvent = ({ hasLostCommits, message, type }: WriterEvent): void => {
    if (hasLostCommits && message !== reportedLoss) {
      reportedLoss = message
      options.onNotice({ type: "damaged", isWarning: true, message })
    }
    // The other events are changes of the state, which the report shows.
    if (type === "base" || type === "gap" || type === "superseded" || type === "taken")
      options.onNotice({ type, isWarning: type === "gap", message })
  }
  const attempt = Effect.gen(function* () {
    attempts++
    if (restore !== undefined) {
      yield* Effect.scoped(restore)
      restore = undefined
      problem = undefined
      currentAtMs = nowMs()
    }
    const endpoint = yield* options.connect
    const started = yield* (options.handover?.start ?? runWriter)(endpoint, server.archive, {
      intervalMs,
      keepMs,
      onEvent,
      onTimeline: ({ last }) => {
        newest = last
      }
    })
    running = started
    // A writer stops if it finds an object of another one, such as the last object of the previous leader.
    yield* started.stopped
    problem = report().problem ?? "the writer has stopped"
    stoppedAttempt = attempts
  }).pipe(
    Effect.scoped,
    Effect.catch(({ _tag, message }) =>
      Effect.sync(() => {
        if (_tag !== "KvError" || failures >= quietFailuresMax) problem = message
      })
    ),
    // A bug in the backup must not stop the store, and must not pass unnoticed.
    Effect.catchDefect((defect) =>
      Effect.sync(() => {
        problem = `the writer has failed: ${Cause.pretty(Cause.die(defect))}`
      })
    )
  )
  const pause = Effect.suspend(() => {
    running = undefined
    const end = Effect.raceFirst(endOfPause.await, options.handover?.awaitDemand ?? Effect.never)
    return Effect.timeoutOption(end, Math.min(pauseMsMax, pauseMsMin * 2 ** failures++))
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(attempt, pause)))

  const flush = Effect.fnUntraced(function* (part: "flush" | "flushAll" = "flush") {
    // No client can commit before the restore has finished.
    if (restore !== undefined) return undefined
    const earlier = attempts
    for (;;) {
      const writer = running
      const result = writer && (yield* Effect.result(writer[part] ?? writer.flush))
      if (result?._tag === "Success") return undefined
      if (result !== undefined && isDamageProblem(result.failure.message)) return result.failure.message
      // A writer that has begun since this call was refused too, so waiting cannot help.
      if (stoppedAttempt > earlier) return problem
      if (attempts === earlier) yield* endOfPause.release
      yield* Effect.sleep(flushCheckMs)
    }
  })
  const whyNot = Effect.sync(() => {
    const { problem, state } = report()
    if (problem !== undefined) return problem
    const unsent = running?.status().hasUnsentRawKeys
      ? "the copy of the changed raw keys was not complete"
      : "the changes were not sent"
    const work = state === "base" ? "the base was not complete" : unsent
    return `${work} within ${flushMsMax / 1_000} s`
  })
  // The time that the check of the server takes from a flush is added to the flush's limit.
  const timeout = Effect.gen(function* () {
    const checkMs = (): number => archive.overlapCheck?.uploadMs ?? 0
    const beforeMs = checkMs()
    yield* Effect.sleep(flushMsMax)
    if (checkMs() > beforeMs) yield* Effect.sleep(Math.min(checkMs() - beforeMs, flushMsMax))
  })
  const stopCheck = options.hasRemoteFlushes
    ? Effect.andThen(server.shortenNew(checkBesideRemoteFlushMsMax), server.stopAfter(checkBesideRemoteFlushMsMax))
    : server.stopAfter(checkBesideFlushMsMax)
  const freeLine = Effect.andThen(stopCheck, Effect.never)
  const inTime = (work: Effect.Effect<string | undefined>): Effect.Effect<string | undefined> =>
    Effect.flatten(
      Effect.raceFirst(Effect.map(Effect.raceFirst(work, freeLine), Effect.succeed), Effect.as(timeout, whyNot))
    )
  const setClosing = (isClosing: boolean) =>
    Effect.sync(() => {
      if (options.handover !== undefined) options.handover.isClosing = isClosing
    })
  const lastFlush = Effect.ensuring(Effect.andThen(setClosing(true), flush()), setClosing(false))
  const finish = Effect.tap(lastFlush, (why) => (why === undefined && options.handover?.release) || Effect.void)
  return {
    report,
    newestNumber: () => newest?.number,
    awaitServerCheck: server.awaitEnd(checkForStatusMsMax),
    flush: inTime(flush()),
    flushAll: inTime(flush("flushAll")),
    finish: Effect.flatMap(Effect.timed(inTime(finish)), ([time, why]) =>
      Effect.as(server.awaitEnd(Math.min(checkAtCloseMsMax, flushMsMax - Duration.toMillis(time))), why)
    )
  }
})
