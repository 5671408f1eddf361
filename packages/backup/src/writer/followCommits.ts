/**
 * The main loop of a writer. Each round takes a timestamp, reads the commits up to it, and appends them to the log. A round
 * without changes writes nothing, and only shows that the log is still complete.
 */

import { KvError } from "@reefkv/client"
import { physicalMsOf } from "@reefkv/wire"
import { backupIntervalMs } from "@reefkv/wire/internal/backupReport"
import { batchSize, Memory } from "@reefkv/wire/internal/memory"
import { Deferred, Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { BaseSchedule } from "./BaseSchedule.ts"
import { CatchUp } from "./CatchUp.ts"
import { type LogAppender, objectBytesMax, type WriterParts } from "./LogAppender.ts"
import { keptBases } from "./retention.ts"

/** Between two rounds of an idle database. */
const idleRoundMs = 15_000
/** A round waits this long for the stores. It then sends the commits that are complete. */
const patienceMs = 1_000
/** The commits that are complete have callers that wait. */
const durablePatienceMs = 100
const stalledMs = 30_000
const stalled = "the stores do not send their commits: a region has no leader, or a transaction is stuck"

/** Fails with KvError `too-old` if the log cannot be continued without a gap. */
export const followCommits = Effect.fnUntraced(function* (parts: WriterParts, log: LogAppender, isRestored: boolean) {
  const { endpoint, state } = parts
  const { barrier, intervalMs = backupIntervalMs.default } = state.options
  const { openCommitFeed } = endpoint.data
  if (openCommitFeed === undefined) return yield* new BackupError({ message: "this client has no feed of commits" })
  const feed = yield* openCommitFeed(log.untilTs, state.wake)
  /** The feed has room for several times as much. */
  const sentAtBytes = batchSize(yield* Memory, objectBytesMax)
  const schedule = new BaseSchedule(parts, log)
  yield* schedule.readCurrentBase({ isRestored })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      log.runningBaseTs = undefined
    })
  )
  const isObjectDue = (): boolean => state.options.tenure?.isObjectDue() === true
  const isUrgent = (): boolean =>
    feed.hasFailed() ||
    barrier?.isWaiting === true ||
    isObjectDue() ||
    schedule.hasNews ||
    [...state.flushes].some(({ ts }) => ts === undefined)
  let sentMs = Number.NEGATIVE_INFINITY
  /** Since when the writer waits for the stores' next commits. */
  let readingSinceMs = state.monotonicMs()
  let catchUp = new CatchUp()
  /** A flush then writes an object also without new changes, so that each time before the flush can be restored. */
  let hasWrittenSinceFlush = false

  for (;;) {
    const flushes = [...state.flushes]
    const finished = schedule.look()
    const ts = yield* log.readTime()
    barrier?.onRound(ts)
    for (const flush of flushes) flush.ts ??= ts
    yield* schedule.maybeStart(ts)
    feed.demand(ts)
    yield* state.waitUntil(() => feed.hasReached(ts), barrier === undefined ? patienceMs : durablePatienceMs)
    const wasFull = feed.isFull()
    const { changes, untilTs } = yield* feed.take
    const isCurrent = untilTs >= ts
    const hasAdvanced = isCurrent || untilTs > log.untilTs
    const readMs = state.monotonicMs() - readingSinceMs
    // A region without a leader or a long transaction holds the feed up too, but then the feed is not full.
    if (isCurrent) catchUp = new CatchUp()
    else if (hasAdvanced && wasFull) catchUp.onPiece(physicalMsOf(untilTs) - physicalMsOf(log.untilTs), readMs)
    if (hasAdvanced) state.onSuccess("feed")
    else if (readMs > stalledMs) state.onFailure("feed", stalled)
    if (changes[0] !== undefined) {
      state.behindSinceMs = physicalMsOf(changes[0].commitTs)
      sentMs = state.monotonicMs()
    }

    // A range deletion during the base fails the feed before it has passed the end of the base.
    const added = finished !== undefined && untilTs >= finished.endTs ? finished : undefined
    const all = added === undefined ? log.bases : yield* schedule.catalogWith(added)
    const kept = keptBases(all, { nowMs: physicalMsOf(ts), ranMs: log.ranMs }, state.options.keepMs)
    const catalog = kept === log.bases ? undefined : kept
    const due = flushes.filter((flush) => flush.ts !== undefined && flush.ts <= untilTs)
    if (added !== undefined) log.baseLogBytes = added.logBytes
    if (
      changes.length > 0 ||
      catalog !== undefined ||
      log.hasNewClockOffset ||
      isObjectDue() ||
      (due.length > 0 && hasWrittenSinceFlush)
    ) {
      yield* log.append({ changes, to: untilTs, catalog })
      hasWrittenSinceFlush = due.length === 0
    }
    log.untilTs = untilTs
    if (added !== undefined) schedule.onAnnounced(added)
    state.onRestorable(schedule.hasBase ? untilTs : undefined)
    if (!hasAdvanced) barrier?.onStall()

    if (isCurrent) state.behindSinceMs = feed.waitingBytes() > 0 ? physicalMsOf(untilTs) : undefined
    else if (changes.length > 0) state.behindSinceMs = physicalMsOf(untilTs)
    else state.behindSinceMs ??= physicalMsOf(ts)
    const complete = due.filter((flush) => schedule.hasBaseFor(flush))
    if (complete.length > 0 || log.verifyInMs <= 0) yield* log.verify({ isThorough: complete.length > 0 })
    for (const { done } of complete) yield* Deferred.succeed(done, undefined)
    schedule.failIfDamaged(due)

    if (catchUp.isHopeless) {
      return yield* new KvError({ reason: "too-old", message: "the backup could not catch up with the writes" })
    }
    if (isCurrent) {
      yield* state.waitUntil(() => isUrgent() || feed.waitingBytes() > 0, Math.min(idleRoundMs, log.verifyInMs))
      if (feed.waitingBytes() > 0) {
        state.behindSinceMs ??= state.nowMs()
        const hasObject = (): boolean => feed.waitingBytes() >= sentAtBytes
        yield* state.waitUntil(() => isUrgent() || hasObject(), sentMs + intervalMs - state.monotonicMs())
      }
    }
    if (hasAdvanced) readingSinceMs = state.monotonicMs()
  }
}, Effect.scoped)
