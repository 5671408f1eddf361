/**
 * Finds the new objects of a log, for a standby. It returns only objects of the log's chain, and makes one request per
 * poll while the log is idle.
 *
 * A poll normally reads the name after the last object. Merges and retention free names, so neither answer is certain:
 *
 * 1. An object under that name can be a *stray*: a stale writer's upload that has landed after the name was freed.
 *    A merge frees no name at which a run begins, so its strays have another run than their predecessor, and the poll
 *    lists the log in that case. Retention deletes a base before its log, so the poll checks that the base still
 *    exists. Neither check depends on a clock. They cost one read in a poll that has found objects.
 * 2. An absent object can have been merged already. A holder leaves each object under its name for `unmergedMsMin`, so
 *    two polls that are closer together cannot miss it. After a longer time, the next poll is a listing instead of a
 *    read. A writer without a handover merges at once, so one of `pollsPerListing` polls is a listing too. A wrong
 *    guess only delays the standby, because a takeover lists the log.
 */
import { Effect, Stream } from "effect"
import { isDamage } from "../common/BackupError.ts"
import { hasBase } from "../log/hasBase.ts"
import type { LogObject } from "../log/LogObject.ts"
import { listNumbers, readSingleIfPresent } from "../log/readLog.ts"
import { readTimeline, type Timeline } from "../log/Timeline.ts"
import { unmergedMsMin } from "../writer/keepMerging.ts"
import type { WriterError } from "../writer/WriterError.ts"
import type { HandoverParts } from "./HandoverParts.ts"
import { awayMs } from "./timing.ts"

/**
 * The maximum number of new log objects that a poll reads one by one. A standby that is further behind lists the log
 * instead, because its objects may have been merged.
 */
const polledObjectsMax = 4
/** The longest time that two polls may span for an absent object to mean the end of the log. */
const spanMsMax = unmergedMsMin - 1_000
const pollsPerListing = 60

type Parts = Pick<HandoverParts, "archive" | "nowMs" | "wallMs">

export class LogPoller {
  timeline: Timeline | undefined
  /** When the last poll has ended. */
  polledAtMs: number
  /** When a poll has last found a new object. */
  objectAtMs: number
  /** How long polls have succeeded without finding a new log object, since the last request or object. */
  silentMs = 0
  private readonly parts: Parts
  /** When the last successful poll began, by both clocks, because the monotonic clock stops in a suspended machine. */
  private beganAt: { readonly nowMs: number; readonly wallMs: number }
  /** The number of polls that may still read the next name before one lists the log. */
  private readsLeft = pollsPerListing - 1
  /** True after a failure, and while the log grows faster than its objects can be read one by one. */
  private needsTimeline = false

  /** `release` is the timeline with which this process has just released the archive, if it has. */
  constructor(parts: Parts, release: Timeline | undefined) {
    this.parts = parts
    this.timeline = release
    this.polledAtMs = parts.nowMs()
    this.beganAt = { nowMs: parts.nowMs(), wallMs: parts.wallMs() }
    this.objectAtMs = release === undefined ? Number.NEGATIVE_INFINITY : parts.nowMs()
  }

  /** Makes the next poll read the timeline anew, because the failed work may have met a deleted object. */
  onFailure(): void {
    this.needsTimeline = true
  }

  /** Begins to measure the holder's silence. */
  onRequest(): void {
    this.silentMs = 0
    this.polledAtMs = this.parts.nowMs()
  }

  /**
   * Returns the newest timeline, which is the same object as before if the log has not grown. `neededNumber` is the
   * number of a log object that is known to exist.
   */
  readonly poll = Effect.fnUntraced({ self: this }, function* (neededNumber: number) {
    const { archive, nowMs, wallMs } = this.parts
    const before = this.timeline
    const beganAt = { nowMs: nowMs(), wallMs: wallMs() }
    const isRecent = before !== undefined && nowMs() - this.polledAtMs < spanMsMax
    const lists = this.readsLeft === 0
    const polled =
      isRecent && !this.needsTimeline ? yield* lists ? this.listAfter(before) : this.readAfter(before) : undefined
    const timeline = polled !== undefined && polled.last.number >= neededNumber ? polled : yield* readTimeline(archive)
    const spanMs = Math.max(nowMs() - this.beganAt.nowMs, wallMs() - this.beganAt.wallMs)
    if (lists || timeline !== polled) this.readsLeft = pollsPerListing - 1
    else this.readsLeft = spanMs < spanMsMax ? this.readsLeft - 1 : 0
    this.beganAt = beganAt
    this.needsTimeline = isRecent && (timeline?.last.number ?? 0) - before.last.number > polledObjectsMax
    const isSame = timeline?.last.sha256 === before?.last.sha256
    const gapMs = nowMs() - this.polledAtMs
    // Restart the count after a long gap between polls, because an outage of the archive may have kept the holder from
    // answering too.
    this.silentMs = isSame && gapMs < awayMs ? this.silentMs + gapMs : 0
    this.polledAtMs = nowMs()
    if (isSame) return before
    if (before !== undefined) this.objectAtMs = nowMs()
    this.timeline = timeline
    return timeline
  })

  /** Returns `timeline` if the log has not gone on, and otherwise undefined. The newest objects are never merged. */
  private readonly listAfter = Effect.fnUntraced({ self: this }, function* (timeline: Timeline) {
    const { archive } = this.parts
    const { log, number, to } = timeline.last
    const found = yield* Stream.runCollect(Stream.take(listNumbers(archive, number - 1), 2))
    if (found.length > 0) return found.at(-1) === number ? timeline : undefined
    // The end of the log was deleted. A writer that has started since then continues it under lower numbers, or has
    // begun another log.
    const last = (yield* Effect.catchIf(readTimeline(archive), isDamage, () => Effect.undefined))?.last
    return last !== undefined && (last.log !== log || last.to > to) ? undefined : timeline
  })

  /** Reads the objects that follow. Returns undefined if they are too many, or if one of them could be a stray. */
  private readonly readAfter = Effect.fnUntraced(
    { self: this },
    function* ({ bases, last }: Timeline): Effect.fn.Return<Timeline | undefined, WriterError> {
      const { archive } = this.parts
      const known: Array<LogObject> = []
      for (;;) {
        const { number, run, sha256 } = known.at(-1) ?? last
        const object = yield* readSingleIfPresent(archive, number + 1)
        if (object === undefined) break
        if (known.length === polledObjectsMax || object.run !== run || object.previous !== sha256) return undefined
        known.push(object)
      }
      const base = bases.at(-1)
      if (known.length > 0 && (base === undefined || !(yield* hasBase(archive, base)))) return undefined
      return { last: known.at(-1) ?? last, bases: known.findLast(({ catalog }) => catalog)?.catalog ?? bases, known }
    }
  )
}
