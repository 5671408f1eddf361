/** The time in which a database holds its archive. It runs the writer, lets writes pass, and answers requests for the archive. */
import type { Obstacle, WritePolicy } from "@reefkv/client/internal/embedded"
import { Deferred, Effect, Latch, Option } from "effect"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import type { Holder } from "../log/Holder.ts"
import type { LogHead } from "../log/LogObject.ts"
import type { Timeline } from "../log/Timeline.ts"
import { runWriter } from "../writer/runWriter.ts"
import type { TenureHooks } from "../writer/TenureHooks.ts"
import { type HandoverParts, waitBecause } from "./HandoverParts.ts"
import { saveHandoverRecord } from "./HandoverRecord.ts"
import { hasLogObject, readRequest, removeRequest } from "./requests.ts"
import { awayMs, checkEveryMs, lifeSignEveryMs, pauseMsMax, pollEveryMs } from "./timing.ts"

const tickEveryMs = 500
const urgentPollMs = 200
/** A writer that takes over without a request is noticed after so many polls. */
const pollsPerLogCheck = 5
/** How long a release waits for the transactions that are between their two phases. */
const drainMsMax = 1_000
/** A holder that cannot send its rest in this time keeps the archive, and accepts writes again. */
const releaseMsMax = 30_000

type Writer = Effect.Success<ReturnType<typeof runWriter>>

export interface TenureOptions {
  readonly takeover: TenureHooks["takeover"]
  /** The database was the last holder as far as it knows, so it accepts writes also if the archive is away. */
  readonly wasHolder: boolean
  /** The database and the archive are both empty. */
  readonly isEmpty: boolean
  readonly writableAtMs: number
  /** Called after the first object. */
  readonly onBegun: () => void
}

const until = Effect.fnUntraced(function* (isTrue: () => boolean) {
  for (let ms = 1; !isTrue(); ms = Math.min(2 * ms, 5 * checkEveryMs)) yield* Effect.sleep(ms)
})

export class Tenure implements TenureHooks, WritePolicy {
  readonly takeover: TenureHooks["takeover"]
  writer: Writer | undefined
  /** It ends with the last object of this tenure. */
  timeline: Timeline | undefined
  private readonly parts: HandoverParts
  private readonly wasHolder: boolean
  private readonly onBegun: () => void
  private readonly writableAtMs: number
  private readonly closing = Deferred.makeUnsafe<string>()
  private readonly pollNow = Latch.makeUnsafe(false)
  private readonly begun = Latch.makeUnsafe(false)
  private isEmpty: boolean
  private hasBegun = false
  private isReleasing = false
  private hasEnded = false
  /** Set while the database must check that it still holds the archive. */
  private doubt: { readonly sinceMs: number } | undefined
  private tickedAt: { readonly nowMs: number; readonly wallMs: number }
  private answeredAtMs: number
  /** The handover round whose request the holder has declined. */
  private declinedRound: number | undefined
  /** The successor's rank, once the archive has all writes. */
  private heir: string | undefined
  /** An object with at least this number is due. */
  private dueNumber = 0

  constructor(parts: HandoverParts, { isEmpty, onBegun, takeover, wasHolder, writableAtMs }: TenureOptions) {
    this.parts = parts
    this.takeover = takeover
    this.onBegun = onBegun
    this.writableAtMs = writableAtMs
    this.wasHolder = wasHolder
    this.isEmpty = isEmpty
    this.answeredAtMs = parts.nowMs()
    this.doubt = { sinceMs: parts.nowMs() }
    this.tickedAt = { nowMs: parts.nowMs(), wallMs: parts.wallMs() }
  }

  admit(): Obstacle | undefined {
    if (this.mayAcknowledge() && !this.isReleasing && this.parts.nowMs() >= this.writableAtMs) return undefined
    const problem = this.writer?.status().problem
    const work = this.isReleasing ? "is handing over" : "checks that it holds"
    return waitBecause(`this database ${work} the archive ${this.parts.archive.name}${problem ? `: ${problem}` : ""}`)
  }

  mayAcknowledge(): boolean {
    this.noticePause()
    return this.doubt === undefined && !this.hasEnded
  }

  holderFor(number: number): Holder {
    const last = this.timeline?.last.holder
    const round = last === undefined || last.turn === this.declinedRound ? number : last.turn
    const { isDurable, rankAt } = this.parts
    if (this.heir !== undefined)
      return { rank: this.heir, turn: round, isReleased: true, ...(isDurable && { isDurable }) }
    return {
      rank: rankAt(number - 1),
      turn: round,
      ...(isDurable && { isDurable }),
      ...(this.isEmpty && { isEmpty: true })
    }
  }

  isObjectDue(): boolean {
    const last = this.timeline?.last
    if (last?.holder === undefined || last.holder.isReleased === true) return false
    return this.heir !== undefined || last.holder.turn === this.declinedRound || last.number < this.dueNumber
  }

  onObject(timeline: Timeline): void {
    this.timeline = timeline
    // Until its first base an empty database accepts no write, so that a crash leaves an archive that counts as empty.
    if (timeline.bases.length > 0) this.isEmpty = false
    this.begun.openUnsafe()
    if (this.doubt !== undefined) this.pollNow.openUnsafe()
  }

  /** Releases the archive to any successor. */
  close(): void {
    Deferred.doneUnsafe(this.closing, Effect.succeed(""))
  }

  /** Returns undefined after a release, and otherwise the reason why the writer has stopped. */
  readonly run = Effect.gen({ self: this }, function* () {
    const { archive, endpoint, gate, options } = this.parts
    gate.sealedTs = undefined
    const writer = yield* runWriter(endpoint, archive, { ...options, tenure: this, barrier: gate.barrier })
    this.writer = writer
    const stopped = Effect.map(writer.stopped, () => writer.status().problem ?? "the writer has stopped")
    const problem = yield* Effect.raceAllFirst([stopped, this.serve(writer), this.tick(writer)])
    this.hasEnded = true
    yield* this.seal()
    gate.settle(problem === undefined)
    return problem
  }).pipe(Effect.scoped)

  /** The monotonic clock stands still while a machine is suspended. */
  private noticePause(): void {
    const [nowMs, wallMs] = [this.parts.nowMs(), this.parts.wallMs()]
    if (nowMs - this.tickedAt.nowMs < pauseMsMax && wallMs - this.tickedAt.wallMs < pauseMsMax) return
    this.tickedAt = { nowMs, wallMs }
    this.doubt = { sinceMs: nowMs }
    this.pollNow.openUnsafe()
  }

  private endDoubt(): void {
    this.doubt = undefined
    this.isEmpty = false
    this.parts.gate.settle(true)
  }

  /** An archive that is away stops no write of its holder, unless that is durable. */
  private readonly tick = Effect.fnUntraced({ self: this }, function* (writer: Writer) {
    const { endpoint, nowMs, wallMs } = this.parts
    for (;;) {
      yield* Effect.sleep(tickEveryMs)
      this.noticePause()
      this.tickedAt = { nowMs: nowMs(), wallMs: wallMs() }
      if (this.doubt === undefined || this.isReleasing || this.isObjectDue()) continue
      const isFailing = this.timeline === undefined && writer.status().state === "failing"
      const sinceMs = isFailing ? this.doubt.sinceMs : Math.max(this.doubt.sinceMs, this.answeredAtMs)
      const isHolder = this.wasHolder || (this.hasBegun && !this.isEmpty)
      if (isHolder && !this.parts.isDurable && nowMs() - sinceMs >= awayMs) this.endDoubt()
      // The writer waits for the end of `db.restore`, which needs its writes.
      else if (isFailing && (yield* readRestoreMark(endpoint)) !== undefined) this.endDoubt()
    }
  })

  private readonly serve = Effect.fnUntraced({ self: this }, function* (writer: Writer) {
    const { archive, endpoint, isDurable, rankAt } = this.parts
    yield* Effect.raceFirst(this.begun.await, this.watchArchive())
    const rank = rankAt(this.last.number)
    yield* saveHandoverRecord(endpoint, { log: this.last.log, rank })
    this.hasBegun = true
    this.onBegun()
    // The upload of each commit checks that the database holds the archive.
    if (isDurable && !this.isEmpty) this.endDoubt()
    for (;;) {
      const heir = yield* Effect.raceFirst(Deferred.await(this.closing), this.awaitRequest(writer))
      const asked = this.last
      const answer = Effect.gen({ self: this }, function* () {
        if ((heir === "" || (heir > rank && !isDurable)) && (yield* this.sendRest(writer))) this.heir = heir
        else this.declinedRound = asked.holder?.turn
        writer.wake()
        yield* until(() => !this.isObjectDue())
      })
      yield* Effect.raceFirst(answer, this.showLife(writer))
      if (heir !== "") yield* Effect.timeoutOption(removeRequest(archive, asked), pollEveryMs)
      if (this.heir !== undefined) return undefined
      this.parts.gate.sealedTs = undefined
      this.isReleasing = false
    }
  })

  private get last(): LogHead {
    return this.timeline!.last
  }

  /** Tells a writer that is slow to start from an archive that is away. */
  private readonly watchArchive = Effect.fnUntraced({ self: this }, function* () {
    for (;;) {
      yield* Effect.sleep(pollEveryMs)
      if (this.doubt === undefined) continue
      if (yield* Effect.isSuccess(hasLogObject(this.parts.archive, 0))) this.answeredAtMs = this.parts.nowMs()
    }
  })

  private readonly awaitRequest = Effect.fnUntraced({ self: this }, function* (writer: Writer) {
    const { archive, nowMs } = this.parts
    const poll = Effect.fnUntraced({ self: this }, function* (checksLog: boolean) {
      const { doubt, last } = this
      const rank = yield* readRequest(archive, last)
      this.answeredAtMs = nowMs()
      if (rank !== undefined) return rank
      if ((checksLog || doubt !== undefined) && (yield* hasLogObject(archive, last.number + 1))) {
        // Unless the object is the writer's own, the attempt to create it stops the writer.
        this.dueNumber = last.number + 1
        writer.wake()
        return undefined
      }
      this.noticePause()
      if (doubt !== undefined && doubt === this.doubt && !this.isEmpty) this.endDoubt()
      return undefined
    })
    for (let polls = 1; ; polls++) {
      this.pollNow.closeUnsafe()
      // A request to S3 is repeated with growing pauses, which would delay the answer after an outage.
      const rank = yield* Effect.catch(Effect.timeout(poll(polls % pollsPerLogCheck === 0), awayMs), ({ message }) =>
        Effect.as(Effect.logDebug(`the backup could not look for a successor: ${message}`), undefined)
      )
      if (rank !== undefined) return rank
      yield* Effect.timeoutOption(this.pollNow.await, this.doubt === undefined ? pollEveryMs : urgentPollMs)
    }
  })

  private readonly showLife = Effect.fnUntraced({ self: this }, function* (writer: Writer) {
    for (;;) {
      writer.retryNow()
      yield* Effect.sleep(lifeSignEveryMs)
      this.dueNumber = this.last.number + 1
    }
  })

  /** Returns true if the archive has all writes, and the gate lets no more pass. */
  private readonly sendRest = Effect.fnUntraced({ self: this }, function* (writer: Writer) {
    const { gate } = this.parts
    // A base can take minutes, in which the holder goes on serving.
    yield* until(() => this.doubt !== undefined || writer.status().state !== "base")
    this.isReleasing = true
    yield* Effect.timeoutOption(
      until(() => gate.running === 0 && !gate.hasOpenCommits),
      drainMsMax
    )
    yield* this.seal()
    const sent = yield* Effect.timeoutOption(Effect.isSuccess(writer.flush), releaseMsMax)
    return Option.getOrElse(sent, () => false)
  })

  /** Afterwards every commit that can still succeed is older than any new timestamp, so a flush includes it. */
  private readonly seal = Effect.fnUntraced({ self: this }, function* () {
    const { endpoint, gate } = this.parts
    gate.sealedTs ??= yield* endpoint.data.timestamp
    yield* until(() => gate.running === 0)
  })
}
