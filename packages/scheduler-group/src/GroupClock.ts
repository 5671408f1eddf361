/**
 * The wall clock of the group. A new leader measures the time since its predecessor by the wall clock, and TTLs and leases follow that
 * time. With its own clock, a member that is two hours ahead would expire them all by leading for a moment.
 *
 * So each answer to a greeting carries the clock of the member that answers, and every member computes the group's time:
 *
 * 1. If most members agree with the median of the clocks, or all of an odd number are known, the median is the agreed time.
 * 2. Otherwise, as with one member dead and one wrong, the last agreed time advances with the monotonic clock. A member that has just
 *    started gets it from the others.
 * 3. Without an agreed time the median counts, and of two clocks the earlier one: a TTL that ends late loses no data.
 *
 * A member whose own clock is close to the result uses its own clock, which has no error from network delay.
 */
import { notableGapMs } from "@reefkv/scheduler/internal"
import type { grouppb } from "@reefkv/wire"
import { type Clock, Effect } from "effect"
import type { GroupLinks } from "./GroupLinks.ts"

/** Clocks that differ by less than this, besides the error of the reading, agree. */
const toleranceMs = 250
/** An older reading is not used, because its clock may have been set since. */
const readingLifeMs = 10_000
/** Without a majority the agreed time is compared with the clocks only this often, or it would follow one that runs away in small steps. */
const renewEveryMs = 10_000

interface Reading {
  /** The wall clock minus this member's monotonic clock. */
  readonly offsetMs: number
  /** Half of the greeting's round trip. */
  readonly errorMs: number
}

interface ClockAnswer {
  readonly atMs: number
  /** Members of earlier releases send no clock. */
  readonly reading: Reading | undefined
}

const agree = (a: Reading, b: Reading, withinMs: number = toleranceMs): boolean =>
  Math.abs(a.offsetMs - b.offsetMs) <= withinMs + a.errorMs + b.errorMs

export class GroupClock {
  private readonly own: Clock.Clock
  private readonly otherIds: () => ReadonlyArray<number>
  private readonly answers = new Map<number, ClockAnswer>()
  private agreed: Reading | undefined
  private renewedMs = Number.NEGATIVE_INFINITY
  /** The result for one millisecond of the own clock, because each timestamp reads the time. */
  private cached: { readonly ownMs: number; readonly groupMs: number } | undefined

  /** `otherIds` returns the members besides this one. */
  constructor(own: Clock.Clock, otherIds: () => ReadonlyArray<number>) {
    this.own = own
    this.otherIds = otherIds
  }

  /** Unix milliseconds. */
  nowMs(): number {
    const ownMs = this.own.currentTimeMillisUnsafe()
    if (this.cached?.ownMs === ownMs) return this.cached.groupMs
    const monotonicMs = this.monotonicMs()
    const own = { offsetMs: ownMs - monotonicMs, errorMs: 0 }
    const chosen = this.choose(own)
    const groupMs = agree(own, chosen) ? ownMs : Math.round(monotonicMs + chosen.offsetMs)
    this.cached = { ownMs, groupMs }
    return groupMs
  }

  /** Effect's Clock with the group's wall clock, and this machine's monotonic clock and timers. */
  asClock(): Clock.Clock {
    const { own } = this
    const millis = (): number => this.nowMs()
    const nanos = (): bigint => BigInt(Math.floor(this.nowMs())) * 1_000_000n
    return {
      currentTimeMillisUnsafe: millis,
      currentTimeMillis: Effect.sync(millis),
      currentTimeNanosUnsafe: nanos,
      currentTimeNanos: Effect.sync(nanos),
      monotonicTimeNanosUnsafe: () => own.monotonicTimeNanosUnsafe(),
      monotonicTimeNanos: own.monotonicTimeNanos,
      sleep: (duration) => own.sleep(duration)
    }
  }

  /** The fields of this member's answer to a greeting. */
  report(): Pick<grouppb.HelloResponse, "clockMs" | "agreedClockMs"> {
    const groupMs = this.nowMs()
    const clockMs = Math.max(0, Math.round(this.own.currentTimeMillisUnsafe()))
    return { clockMs, agreedClockMs: this.agreed === undefined ? 0 : Math.max(0, Math.round(groupMs)) }
  }

  /** Wraps the links, so that they record the clock of every member that answers a greeting. */
  reading(links: GroupLinks): GroupLinks {
    return {
      ...links,
      hello: (address, request, timeoutMs) =>
        Effect.suspend(() => {
          const sentMs = this.monotonicMs()
          return Effect.tap(links.hello(address, request, timeoutMs), (answer) =>
            Effect.sync(() => this.onAnswer(answer, sentMs))
          )
        })
    }
  }

  /** True if the group's time does not depend on this member's clock alone, or there is no other member to ask. */
  isInformed(): boolean {
    this.nowMs()
    const others = this.otherIds()
    const answered = others.filter((id) => this.answerOf(id) !== undefined).length
    return this.agreed !== undefined || (1 + answered) * 2 > 1 + others.length
  }

  /** False while no majority has agreed on a time, so that it is unknown which of two clocks is wrong. */
  hasAgreed(): boolean {
    return this.agreed !== undefined
  }

  /** How far a member's clock is ahead of the group's; without an id, this member's. 0 if it is right or not known. */
  aheadMs(id?: number): number {
    const monotonicMs = this.monotonicMs()
    const own = { offsetMs: this.own.currentTimeMillisUnsafe() - monotonicMs, errorMs: 0 }
    const reading = id === undefined ? own : this.answerOf(id)?.reading
    const group = { offsetMs: this.nowMs() - monotonicMs, errorMs: 0 }
    return reading === undefined || agree(reading, group, notableGapMs) ? 0 : reading.offsetMs - group.offsetMs
  }

  private monotonicMs(): number {
    return Number(this.own.monotonicTimeNanosUnsafe()) / 1e6
  }

  private answerOf(id: number): ClockAnswer | undefined {
    const answer = this.answers.get(id)
    return answer !== undefined && this.monotonicMs() - answer.atMs < readingLifeMs ? answer : undefined
  }

  private onAnswer({ agreedClockMs, clockMs, receiver }: grouppb.HelloResponse, sentMs: number): void {
    if (receiver === undefined) return
    const atMs = this.monotonicMs()
    const errorMs = (atMs - sentMs) / 2
    const readingOf = (unixMs: number) =>
      unixMs === 0 ? undefined : { offsetMs: unixMs - (sentMs + errorMs), errorMs }
    for (const id of this.answers.keys()) if (this.answerOf(id) === undefined) this.answers.delete(id)
    this.answers.set(receiver.id, { atMs, reading: readingOf(clockMs) })
    if (this.otherIds().includes(receiver.id)) this.agreed ??= readingOf(agreedClockMs)
    this.cached = undefined
    // The agreed time must be current when a member dies, also on a follower that never reads the time.
    this.nowMs()
  }

  private choose(own: Reading): Reading {
    const others = this.otherIds()
    const members = 1 + others.length
    // A member that starts knows no other member yet, and must not take its own clock for the agreed time.
    if (members === 1) return own
    const known = [own, ...others.flatMap((id) => this.answerOf(id)?.reading ?? [])]
    known.sort((a, b) => a.offsetMs - b.offsetMs)
    const median = known[Math.floor((known.length - 1) / 2)] ?? own
    const hasMajority = known.filter((one) => agree(one, median)).length * 2 > members
    if (hasMajority || (known.length === members && members % 2 === 1)) {
      this.agreed = median
      this.renewedMs = this.monotonicMs()
      return median
    }
    const { agreed } = this
    if (agreed === undefined) return median
    if (this.monotonicMs() - this.renewedMs < renewEveryMs) return agreed
    this.renewedMs = this.monotonicMs()
    // The nearest clock that still shows the agreed time renews it, so that the drift of the monotonic clock does not add up.
    const distanceOf = ({ offsetMs }: Reading) => Math.abs(offsetMs - agreed.offsetMs)
    const [nearest = agreed] = known
      .filter((one) => agree(one, agreed, notableGapMs))
      .sort((a, b) => distanceOf(a) - distanceOf(b))
    this.agreed = nearest
    return this.agreed
  }
}
