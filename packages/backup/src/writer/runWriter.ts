/**
 * The writer of a continuous backup (docs/decisions/0042-continuous-backup.md). It only reads the database, so an archive that is
 * slow or away holds up no write, unless the database has the option `durable`.
 *
 *   join the archive ─▶ follow the commits, and write a base when one is due ──changes are lost──▶ record a gap ─▶ follow …
 *
 * Three more fibers renew the hold on old versions, merge the log, and delete what retention has given up.
 */
import type { Archive } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Cause, Clock, Effect, Fiber, type Scope } from "effect"
import { type BackupError, messageOf } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { damageProblem, storeDamageIn } from "../endpoint/storeDamage.ts"
import { abandonable } from "./abandonable.ts"
import type { BackupStatus } from "./BackupStatus.ts"
import { followCommits } from "./followCommits.ts"
import { joinArchive } from "./joinArchive.ts"
import { keepMerging } from "./keepMerging.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { holdOf, positionAt, readMarks } from "./marks.ts"
import { sweep } from "./retention.ts"
import { Fenced, isFinal, type WriterError } from "./WriterError.ts"
import { type WriterOptions, WriterState } from "./WriterState.ts"

const renewHoldEveryMs = 60_000
/** One range deletion reaches the regions one after the other, and each of them would end the next feed again. */
const gapPauseMs = 1_000

export interface Writer {
  status(): BackupStatus
  /** Returns when the writer has stopped. */
  readonly stopped: Effect.Effect<void>
  /**
   * Returns when the archive can restore all that had committed before the call. So it waits for a first base, and through an outage.
   * For an embedded database it also waits for a raw copy if raw keys have changed. It fails only if the writer has stopped,
   * or if it would have to read damaged data.
   */
  readonly flush: Effect.Effect<void, BackupError>
  /** The same, but it waits for the raw keys of a cluster too. */
  readonly flushAll?: Effect.Effect<void, BackupError>
}

const savePosition = ({ archive, endpoint }: WriterParts, { last, runningBaseTs, untilTs }: LogAppender) => {
  const heldTs = runningBaseTs !== undefined && runningBaseTs < untilTs ? runningBaseTs : untilTs
  return endpoint.records.update(positionAt(archive, last, untilTs, heldTs))
}

/**
 * The hold is renewed only if the log has advanced, which that of an idle database does too. So the hold of a stuck log expires a day
 * later, and old versions cannot fill the disk.
 */
const renewHold = Effect.fnUntraced(function* (parts: WriterParts, currentLog: () => LogAppender | undefined) {
  const { archive, endpoint, state } = parts
  const renew = Effect.gen(function* () {
    const log = currentLog()
    if (log !== undefined) return yield* savePosition(parts, log)
    for (const { log, untilTs } of (yield* readMarks(endpoint)).positionsIn(archive)) {
      yield* endpoint.records.update({ hold: holdOf(log, untilTs) })
    }
  })
  for (let renewedTs: bigint | undefined; ; ) {
    yield* Effect.sleep(renewHoldEveryMs)
    const untilTs = currentLog()?.untilTs ?? 0n
    if (untilTs !== renewedTs) yield* state.retrying("hold", renew, isFinal)
    renewedTs = untilTs
  }
})

/** Sweeps after the first object of the run, and whenever a base was added or removed. */
const keepSweeping = Effect.fnUntraced(function* ({ archive, state }: WriterParts, log: LogAppender) {
  const span = (): string => `${log.bases[0]?.timestamp}-${log.bases.at(-1)?.timestamp}`
  for (let swept: string | undefined; ; ) {
    yield* state.waitUntil(() => log.hasWritten && span() !== swept, Number.POSITIVE_INFINITY)
    swept = span()
    const attempt = Effect.suspend(() => sweep(archive, log, state.options.keepMs))
    // Credentials that may only add objects are a protection that users choose. The writer then keeps everything.
    const allowed = Effect.catchIf(
      attempt,
      (error) => error._tag === "ArchiveError" && error.reason === "denied",
      ({ message }) => Effect.logWarning(`the backup cannot delete its old parts: ${message}`)
    )
    yield* state.retrying("retention", allowed, isFinal)
  }
})

const beginAfterGap = Effect.fnUntraced(function* (parts: WriterParts, log: LogAppender, reason: string) {
  const { archive, endpoint, state } = parts
  const hadBase = log.currentBase !== undefined
  // The archive may have gone on after this database was restored from it, by the clock of another machine.
  const now = yield* state.retrying("log", endpoint.data.timestamp, isFinal)
  if (now <= log.last.to) yield* endpoint.raiseTimestamps(log.last.to)
  yield* log.skipTo(yield* log.readTime(), reason)
  if (hadBase) state.emit("gap", `the backup in ${archive.name} has a gap until its next base, because ${reason}`)
})

const reasonOf = (lost: KvError): string => {
  if (lost.code === "range-deleted") {
    return "a client deleted a range of keys without a transaction (KvDeleteRange or UnsafeDestroyRange)"
  }
  if (lost.code === "history-restored") return "a store has gone back to an earlier state"
  return lost.code === "history-collected" ? "the stores had deleted changes before the backup read them" : lost.message
}

const runOnce = Effect.fnUntraced(function* (parts: WriterParts, onJoined: (log: LogAppender) => void) {
  const { state } = parts
  const { gap, isRestored, log, loss } = yield* state.retrying("log", joinArchive(parts), isFinal)
  if (gap !== undefined) yield* beginAfterGap(parts, log, gap)
  // This object fences the old database, and keeps the writes of the restore out of the log.
  else if (isRestored || state.options.tenure !== undefined) yield* log.append({ to: log.untilTs })
  else state.onTimeline({ last: log.last, bases: log.bases })
  if (loss !== undefined) state.emit("gap", loss)
  onJoined(log)
  const joinedBaseTs = log.bases.at(-1)?.timestamp
  const follow = Effect.gen(function* () {
    const hold = Effect.suspend(() => state.retrying("log", savePosition(parts, log), isFinal))
    yield* hold
    for (let failures = 0; ; ) {
      const hasNewBase = log.bases.at(-1)?.timestamp !== joinedBaseTs
      const error = yield* Effect.flip(followCommits(parts, log, isRestored && !hasNewBase))
      if (isFinal(error)) return yield* error
      failures = state.isFailing("feed") ? failures + 1 : 1
      const damage = storeDamageIn(error)
      if (damage !== undefined) {
        const consequence = `the backup to ${parts.archive.name} cannot read the commits that it has not sent yet`
        yield* state.onFeedDamage(damageProblem(consequence, damage), failures)
      } else if (error._tag === "KvError" && error.reason === "too-old") {
        // An older copy is refused as at a start. That check reads only the newest commits, so a gap follows if it passes.
        if (error.code === "history-restored") yield* state.retrying("log", joinArchive(parts), isFinal)
        yield* beginAfterGap(parts, log, reasonOf(error))
        yield* hold
        yield* Effect.sleep(gapPauseMs)
      } else {
        state.onFailure("feed", error.message)
        yield* state.pause(failures)
      }
    }
  })
  return yield* Effect.raceAllFirst([follow, keepSweeping(parts, log), keepMerging(parts, log)])
})

/** Ends only with an error that no further attempt can cure. */
const keepWriting = (parts: WriterParts): Effect.Effect<never, WriterError> => {
  const { state } = parts
  let log: LogAppender | undefined
  const runs = Effect.gen(function* () {
    for (let failures = 1; ; failures++) {
      const error = yield* Effect.flip(
        runOnce(parts, (joined) => {
          log = joined
        })
      )
      log = undefined
      state.onSuccess("base")
      state.onSuccess("merge")
      const isOvertaken = error._tag === "Fenced" && error.reason === "overtaken"
      const isDamaged = error._tag === "Fenced" && error.reason === "damaged"
      if (isFinal(error) && !isOvertaken && !isDamaged) return yield* error
      // The last object of a killed writer can arrive late, so that is no problem to report.
      if (!isOvertaken) state.onFailure("log", error.message)
      yield* state.pause(failures)
    }
  })
  return Effect.raceFirst(
    runs,
    renewHold(parts, () => log)
  )
}

/** Returns at once. Closing the scope stops the writer without a flush. */
export const runWriter = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  archive: Archive,
  options: WriterOptions
): Effect.fn.Return<Writer & Pick<WriterState, "retryNow" | "wake">, never, Scope.Scope> {
  const state = new WriterState(archive.name, yield* Clock.Clock, options)
  if (options.barrier !== undefined) yield* options.barrier.attach(state.wake)
  yield* Effect.addFinalizer(() => Effect.sync(() => state.stop("the backup was closed")))
  const onEnd = (cause: Cause.Cause<WriterError>) =>
    Effect.sync(() => {
      if (Cause.hasInterruptsOnly(cause)) return
      const error = Cause.squash(cause)
      const message = messageOf(error)
      const isSuperseded = error instanceof Fenced && (error.reason === "overtaken" || error.reason === "replaced")
      state.stop(message)
      const hasLostCommits = error instanceof Fenced && error.reason === "lost-commits"
      options.onEvent?.({
        type: "stopped",
        message,
        ...(isSuperseded && { isSuperseded }),
        ...(hasLostCommits && { hasLostCommits })
      })
    })
  const fiber = yield* Effect.forkScoped(
    Effect.catchCause(abandonable(keepWriting({ endpoint, archive, state })), onEnd)
  )
  return {
    status: () => state.status(),
    stopped: Effect.asVoid(Fiber.await(fiber)),
    // The nodes of a cluster flush at each restart, and their raw keys have other replicas.
    flush: Effect.suspend(() => state.flush(endpoint.noun === "database")),
    flushAll: Effect.suspend(() => state.flush(true)),
    retryNow: state.retryNow,
    wake: state.wake
  }
})
