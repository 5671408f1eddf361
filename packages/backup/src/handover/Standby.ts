/** A database that does not hold its archive. It follows the log, and asks for the archive when its program wants to write. */
import { checkConditions } from "@reefkv/archive/internal"
import type { Obstacle } from "@reefkv/client/internal/embedded"
import { Effect, Latch, Result } from "effect"
import { isDamage } from "../common/BackupError.ts"
import { damagePauseMs, damageProblem, isDamageProblem, storeDamageIn } from "../endpoint/storeDamage.ts"
import { holdsDurably } from "../log/Holder.ts"
import type { LogHead, LogObject } from "../log/LogObject.ts"
import { checkSuccessor, readSingleObject } from "../log/readLog.ts"
import { readTimeline, readTimelineAt, restorableOf, type Timeline } from "../log/Timeline.ts"
import type { BackupStatus } from "../writer/BackupStatus.ts"
import { forgetLog, readMarks } from "../writer/marks.ts"
import type { Takeover } from "../writer/TenureHooks.ts"
import { contentOf } from "../writer/takeover.ts"
import type { WriterError } from "../writer/WriterError.ts"
import { Follower, isLostObject, newestTsOf } from "./Follower.ts"
import { type HandoverParts, waitBecause } from "./HandoverParts.ts"
import type { HandoverRecord, Position } from "./HandoverRecord.ts"
import { hasLogObject, lowestRank, requestName, sendRequest } from "./requests.ts"
import { awayMs, pollEveryMs, silenceMsMax } from "./timing.ts"

const urgentPollMs = 100
/** A waiting write is repeated at least twice a second. */
const demandMs = 1_500
/** After an object of a newer holder, writes are refused for this long. A later write waits for the answer to a request. */
const aliveMs = 3_000
/** The holder may have closed since an older poll, so only a poll of this age justifies a refusal. */
const freshMs = 200
/** The status shows the last refusal for this long. */
const refusalShownMs = 60_000
/** A standby that is further behind lists the log, whose objects may have been merged. */
const polledObjectsMax = 4
const pollGapMsMax = 5_000
/** After a longer catch-up, the archive may have many new changes. */
const behindMsMax = 250
/** Background work asks whether the holder lives if the log has not grown for this long. Each answer costs two uploads. */
const quietMs = 5_000
/** A standby whose polls are on time reports no lag. */
const onTimeMs = 2 * pollEveryMs
const never = Number.NEGATIVE_INFINITY

/** The database may try to create the next object. */
export interface Claim {
  /** Undefined if the archive has no log. */
  readonly timeline: Timeline | undefined
  /** Undefined if the database has not followed this log, so that the ordinary rules of a writer decide. */
  readonly takeover?: Takeover
  /** The claim ends if the log grows, because another database has then taken the archive. */
  readonly isFree?: boolean
  /** The holder has not released the archive. */
  readonly isFromSilent?: boolean
  /** Why this database can neither follow nor continue the log. */
  readonly refusal?: string
  /** Why no database can hold the archive: its server has no conditional writes. */
  readonly unusable?: string
}

export class Standby {
  /** The database has the state of the log at this object. */
  appliedNumber: number | undefined
  private readonly parts: HandoverParts
  private readonly record: HandoverRecord | undefined
  private readonly release: Timeline | undefined
  private readonly wanted = Latch.makeUnsafe(false)
  private follower: Follower | undefined
  private timeline: Timeline | undefined
  /** The cluster id of the database that wrote the archive before this one was opened. */
  private predecessor: string | undefined
  /** Why the last attempt to follow the log has failed. */
  problem: string | undefined
  private sentRequest: string | undefined
  /** A user has restored the database to an earlier time, or has written to it since. Following would undo that. */
  isDiverged: boolean
  /** A transaction waits for this object, which is known to exist. */
  private neededNumber = 0
  private hasSentRank = false
  private isClosing = false
  private hasConditions: boolean
  private hasFailed = false
  /** A durable holder can create objects faster than they are read one by one. */
  private isLogBusy = false
  private demandAtMs = never
  private backgroundAtMs = never
  /** The database has all that the archive had at this time. */
  private currentAtMs: number
  private objectAtMs = never
  private refusedAtMs = never
  private polledAtMs: number
  /** For how long the archive has answered without a new object, since the request. */
  private silentMs = 0
  /** How long the last poll and its catch-up took. */
  private behindMs = 0

  /** `release` is the timeline with which this process has just released the archive. */
  constructor(
    parts: HandoverParts,
    record: HandoverRecord | undefined,
    past: { readonly hasHeld: boolean; readonly wasRefused: boolean; readonly release: Timeline | undefined }
  ) {
    this.parts = parts
    this.record = record
    this.isDiverged = past.wasRefused && record?.restored !== undefined
    this.hasConditions = past.hasHeld
    this.release = past.release
    this.timeline = past.release
    this.appliedNumber = past.release?.last.number
    this.polledAtMs = parts.nowMs()
    this.currentAtMs = parts.nowMs()
    if (past.hasHeld) this.predecessor = String(parts.endpoint.clusterId)
    if (past.release !== undefined) this.objectAtMs = parts.nowMs()
  }

  admit(): Obstacle {
    const { archive, nowMs } = this.parts
    const { hasDemand } = this
    this.demandAtMs = nowMs()
    if (!hasDemand) this.wanted.openUnsafe()
    if (this.problem !== undefined && isDamageProblem(this.problem)) return { isFinal: true, message: this.problem }
    const refusal = nowMs() - this.polledAtMs <= freshMs ? this.refusal(aliveMs) : undefined
    if (refusal !== undefined) {
      this.refusedAtMs = nowMs()
      return { isFinal: true, message: refusal }
    }
    const cannotAsk = this.timeline !== undefined && this.timeline.last.holder === undefined
    const why = cannotAsk
      ? "its writer cannot hand it over, because it runs without restoreIfEmpty, in a cluster, or with ReefKV 0.4. Stop that writer"
      : holdsDurably(this.timeline?.last.holder)
        ? "a durable database holds it until it has closed. So readiness must not await a write, such as db.indexed of a new index, unless the platform stops the old container first"
        : "the database that holds it has not handed it over yet"
    return waitBecause(`this database writes only when it holds the archive ${archive.name}: ${this.problem ?? why}`)
  }

  /** Background work waits. It gets the archive only from a holder that has closed or is silent. */
  askIfVacant(): void {
    // A copy of an earlier time would roll the archive back.
    if (this.isDiverged) return
    const { isWanted } = this
    this.backgroundAtMs = this.parts.nowMs()
    if (!isWanted) this.wanted.openUnsafe()
  }

  /** Follows the log up to this object without waiting for the next poll. It does not ask for the archive. */
  hurryTo(number: number): void {
    if (number <= Math.max(this.neededNumber, this.appliedNumber ?? 0)) return
    this.neededNumber = number
    this.wanted.openUnsafe()
  }

  get writableAtMs(): number {
    return this.follower?.writableAtMs ?? never
  }

  status(): BackupStatus {
    const { archive, nowMs } = this.parts
    const { timeline } = this
    const ageMs = Math.round(nowMs() - this.currentAtMs)
    const hasRefused = nowMs() - this.refusedAtMs < refusalShownMs
    const problem =
      this.problem ?? this.refusal(this.isDiverged ? Number.POSITIVE_INFINITY : hasRefused ? refusalShownMs : 0)
    return {
      to: archive.name,
      state: problem !== undefined ? "failing" : this.hasSentAll ? "following" : "starting",
      lagMs: ageMs < onTimeMs ? 0 : ageMs,
      restorable: timeline === undefined ? [] : restorableOf(timeline),
      ...(problem !== undefined && { problem })
    }
  }

  /** True if the archive has all writes of this database. Otherwise a database that closes sets them aside if it cannot send them. */
  tryFlush(isClosing: boolean): boolean {
    this.isClosing ||= isClosing
    return this.hasSentAll
  }

  private get hasSentAll(): boolean {
    return this.release !== undefined || this.follower?.hasUnsent === false
  }

  readonly awaitClaim: Effect.Effect<Claim> = Effect.gen({ self: this }, function* () {
    for (let damagedRounds = 0; ; ) {
      this.wanted.closeUnsafe()
      const result = yield* Effect.result(this.step())
      if (Result.isSuccess(result) && result.success !== undefined) return result.success
      // A restore to an earlier time is the way past a damaged end of the log, and only a writer can continue there.
      if (
        Result.isFailure(result) &&
        this.timeline === undefined &&
        this.record?.restored &&
        isLostObject(result.failure)
      ) {
        return { timeline: undefined }
      }
      this.problem = Result.isFailure(result) ? result.failure.message : undefined
      this.hasFailed = Result.isFailure(result)
      const damage = Result.isFailure(result) ? storeDamageIn(result.failure) : undefined
      damagedRounds = damage === undefined ? 0 : damagedRounds + 1
      if (damage !== undefined) {
        this.problem = damageProblem(
          `this database cannot follow or take the archive ${this.parts.archive.name}`,
          damage
        )
        yield* Effect.sleep(damagePauseMs(damage, damagedRounds))
      } else yield* Effect.timeoutOption(this.wanted.await, this.hasDemand ? urgentPollMs : pollEveryMs)
    }
  })

  private get hasDemand(): boolean {
    return this.parts.nowMs() - this.demandAtMs < demandMs || this.follower?.hasUnsent === true
  }

  private get isWanted(): boolean {
    return this.hasDemand || (!this.isDiverged && this.parts.nowMs() - this.backgroundAtMs < demandMs)
  }

  private isOutranked({ holder, number }: LogHead): boolean {
    return holder !== undefined && holder.rank > (this.isDiverged ? lowestRank : this.parts.rankAt(number))
  }

  /** Such a writer accepts writes also without its archive, and cannot be asked whether it lives. */
  private isReplacedForGood({ cluster, holder }: LogHead): boolean {
    return holder === undefined && cluster !== this.predecessor
  }

  private refusal(objectAgeMsMax: number): string | undefined {
    const { archive, nowMs } = this.parts
    const last = this.timeline?.last
    if (last === undefined) return undefined
    if (this.isReplacedForGood(last)) {
      return `this database accepts no writes, because a database that cannot hand it back has taken over the archive ${archive.name}. Write to that one, or stop it and open this one again`
    }
    if (!this.isOutranked(last) || nowMs() - this.objectAtMs >= objectAgeMsMax) return undefined
    if (this.isDiverged) return this.divergence("another database holds", "Stop that database")
    return `this database accepts no writes while a newer one holds the archive ${archive.name}. Write to the newer database, or stop it`
  }

  private divergence(cause: string, wayOut: string): string {
    return `this database accepts no writes, because it was restored to an earlier time or written to since its restore, and ${cause} the archive ${this.parts.archive.name}. ${wayOut}, or name another archive for this copy`
  }

  private readonly step = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<
    Claim | undefined,
    WriterError
  > {
    const { archive, endpoint, nowMs, rankAt } = this.parts
    const log = this.timeline?.last.log ?? this.record?.log
    const beganMs = nowMs()
    const timeline = yield* this.poll()
    const rank = rankAt(timeline?.last.number ?? 0)
    if (timeline === undefined || (log !== undefined && timeline.last.log !== log)) return { timeline }
    const { last } = timeline
    // A database that closes stays the last holder, so that its next start does not need the archive.
    if (timeline === this.release && last.holder?.rank === "" && !this.isWanted) {
      this.currentAtMs = beganMs
      return undefined
    }
    const restored = this.record?.restored
    if (restored && last.number < (this.record?.position?.number ?? 0) && restored.content !== contentOf(timeline)) {
      const refusal = `this database accepts no writes, because the archive ${archive.name} lacks changes that it had at the restore. Name another archive`
      return { timeline, refusal }
    }
    if (this.follower === undefined && !this.isDiverged) {
      const marks = yield* readMarks(endpoint)
      if (marks.hasClaimed(last) && last.holder?.isReleased !== true) return { timeline }
      const position = this.record?.position ?? (yield* this.lastSent(last))
      const follower = new Follower(this.parts, position, this.release !== undefined || restored !== undefined)
      this.isDiverged = restored !== undefined && !(restored.isNewest && (yield* follower.isUnchanged(timeline)))
      if (this.isDiverged) this.demandAtMs = nowMs()
      else {
        // A standby reads no old versions.
        yield* forgetLog(endpoint, last.log)
        this.follower = follower
      }
    }
    if (this.isDiverged && restored?.content !== contentOf(timeline)) {
      const wayOut = "Stop that database and restore again into an empty directory"
      return { timeline, refusal: this.divergence("another database has since sent changes to", wayOut) }
    }
    if (this.isDiverged && last.holder === undefined) return { timeline }
    const { follower } = this
    if (follower !== undefined) {
      yield* follower.catchUp(timeline)
      this.appliedNumber = last.number
    }
    this.currentAtMs = beganMs
    const isFree = last.holder?.isReleased === true && !this.isOutranked(last)
    if (follower?.hasUnsent === true && !isFree && (this.isClosing || this.refusal(aliveMs) !== undefined)) {
      yield* follower.setAside(timeline)
    }
    // No database writes between the release and the takeover, so the standby asks only when its lag is short or has stopped shrinking.
    const behindMs = nowMs() - beganMs
    const isGaining = behindMs > behindMsMax && (behindMs < this.behindMs || this.behindMs <= behindMsMax)
    this.behindMs = behindMs
    if (this.isReplacedForGood(last)) return undefined
    if (this.isWanted && !this.hasConditions) {
      const unusable = yield* Effect.catchIf(
        checkConditions(archive),
        ({ reason }) => reason === "unsupported",
        ({ message }) => Effect.succeed(message)
      )
      if (unusable !== undefined) return { timeline, unusable }
      this.hasConditions = true
    }
    const hasAsked = this.sentRequest === requestName(last)
    const isSilent = this.silentMs >= silenceMsMax && (hasAsked || last.holder === undefined)
    // A copy that is only read must not roll the archive back when a holder that it has met closes for a deploy.
    const isReplacement = this.isDiverged && this.objectAtMs === never
    const isVacant = isSilent || (isFree && (last.holder?.rank === "" || last.holder?.rank === rank))
    const insists = this.hasDemand || (hasAsked && this.hasSentRank) || isReplacement
    if (insists ? isFree || isSilent : isVacant && this.isWanted) {
      const isFromSilent = last.holder?.isReleased !== true
      return { timeline, isFree: true, isFromSilent, ...(follower && { takeover: yield* follower.takeover(timeline) }) }
    }
    const willDecline = this.isOutranked(last) || holdsDurably(last.holder)
    const isAnswerKnown = nowMs() - this.objectAtMs < (this.hasDemand ? (willDecline ? aliveMs / 2 : 0) : quietMs)
    if (this.isWanted && !hasAsked && !isAnswerKnown && !isGaining && last.holder !== undefined) {
      this.hasSentRank = this.hasDemand
      const sentRank = this.hasSentRank && !this.isDiverged ? rank : lowestRank
      if (last.holder.isReleased !== true) yield* sendRequest(archive, last, sentRank)
      this.sentRequest = requestName(last)
      this.silentMs = 0
      this.polledAtMs = nowMs()
    }
    return undefined
  })

  private readonly poll = Effect.fnUntraced({ self: this }, function* () {
    const { archive, nowMs } = this.parts
    const before = this.timeline
    const isRecent = before !== undefined && !this.hasFailed && nowMs() - this.polledAtMs < pollGapMsMax
    const { neededNumber } = this
    const polled = isRecent && !this.isLogBusy ? yield* this.readAfter(before) : undefined
    // A poll ends at an object that a merge has deleted.
    const timeline = polled !== undefined && polled.last.number >= neededNumber ? polled : yield* readTimeline(archive)
    this.isLogBusy = isRecent && (timeline?.last.number ?? 0) - before.last.number > polledObjectsMax
    const isSame = timeline?.last.sha256 === before?.last.sha256
    const gapMs = nowMs() - this.polledAtMs
    // An outage may have kept the holder from answering too.
    this.silentMs = isSame && gapMs < awayMs ? this.silentMs + gapMs : 0
    this.polledAtMs = nowMs()
    if (isSame) return before
    if (before !== undefined) this.objectAtMs = nowMs()
    this.predecessor ??= timeline?.last.cluster
    this.timeline = timeline
    return timeline
  })

  private readonly readAfter = Effect.fnUntraced(
    { self: this },
    function* ({ bases, last }: Timeline): Effect.fn.Return<Timeline | undefined, WriterError> {
      const { archive } = this.parts
      const known: Array<LogObject> = []
      while (yield* hasLogObject(archive, last.number + known.length + 1)) {
        if (known.length === polledObjectsMax) return yield* readTimeline(archive)
        const object = yield* readSingleObject(archive, last.number + known.length + 1)
        yield* checkSuccessor(known.at(-1) ?? last, object)
        known.push(object)
      }
      return { last: known.at(-1) ?? last, bases: known.findLast(({ catalog }) => catalog)?.catalog ?? bases, known }
    }
  )

  /** The state of the last object that this database has created. A run claims one number more than it has created. */
  private readonly lastSent = Effect.fnUntraced({ self: this }, function* ({ log }: LogHead): Effect.fn.Return<
    Position,
    WriterError
  > {
    const { archive, endpoint } = this.parts
    const marks = yield* readMarks(endpoint)
    const claimed = marks.highestClaim(log)
    for (const number of [claimed, claimed - 1].filter((one) => one > 0)) {
      const own =
        this.release ?? (yield* Effect.catchIf(readTimelineAt(archive, number), isDamage, () => Effect.undefined))
      if (own !== undefined && marks.hasClaimed(own.last)) return { number: own.last.number, ts: newestTsOf(own) }
    }
    return { number: 0, ts: 0n }
  })
}
