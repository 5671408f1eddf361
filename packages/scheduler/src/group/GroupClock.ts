/**
 * The shared wall clock of the scheduler group. A new leader uses the wall clock to measure the time since its
 * predecessor, and TTLs and leases expire by that time. If each member used its own clock, a member that is two hours
 * ahead would expire them all by leading for a moment.
 *
 * So each Hello response carries the responder's clock, and every member computes the group's time:
 *
 * 1. The median of the clocks becomes the agreed time if a majority of the members agrees with it, or if the group has
 *    an odd size and all its clocks are known.
 * 2. Otherwise, for example with one member dead and one wrong, the last agreed time advances with the monotonic clock.
 *    A member that has just started gets the agreed time from the other members.
 * 3. If there is no agreed time, the median is used. Of two clocks the earlier is used, because a TTL that expires late
 *    loses no data.
 *
 * A member whose own clock is close to the result uses its own clock, which has no error from network delay.
 */

import type { grouppb } from "@reefkv/wire"
import { type Clock, Effect } from "effect"
import { notableGapMs } from "../time/gap.ts"
import type { GroupLinks } from "./GroupLinks.ts"

/** Two clocks agree if they differ by at most this much, plus the errors of their readings. */
const toleranceMs = 250
/** A reading expires after this long, because the clock that it describes may have been set since. */
const readingLifeMs = 10_000
/**
 * Without a majority, the agreed time is re-anchored to a nearby clock only at this interval. More often, it would
 * follow a clock that drifts away in small steps.
 */
const renewEveryMs = 10_000

interface Reading {
  /** The wall clock minus this member's monotonic clock. */
  readonly offsetMs: number
  /** The uncertainty of the reading: half the round-trip time of the Hello request. */
  readonly errorMs: number
}

interface ClockAnswer {
  readonly atMs: number
  /** The member's clock. Undefined for members of earlier releases, which send none. */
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
  /**
   * The group's time for the current millisecond of the local clock. It is cached because every timestamp reads the
   * time.
   */
  private cached: { readonly ownMs: number; readonly groupMs: number } | undefined

  /** `otherIds` returns the members besides this one. */
  constructor(own: Clock.Clock, otherIds: () => ReadonlyArray<number>) {
    this.own = own
    this.otherIds = otherIds
  }

  /** Returns the group's time in Unix milliseconds. */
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

  /** Returns the clock fields of this member's Hello response. */
  report(): Pick<grouppb.HelloResponse, "clockMs" | "agreedClockMs"> {
    const groupMs = this.nowMs()
    const clockMs = Math.max(0, Math.round(this.own.currentTimeMillisUnsafe()))
    return { clockMs, agreedClockMs: this.agreed === undefined ? 0 : Math.max(0, Math.round(groupMs)) }
  }

  /** Wraps the links, so that they record the clock in every Hello response. */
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

  /**
   * Returns how far the clock of member `id` is ahead of the group's time. Without `id`, this member's clock is
   * compared. Returns 0 if the clock is correct or unknown.
   */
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
    // Recompute the agreed time now, even on a follower that never reads the time, so that it is current if a member
    // dies.
    this.nowMs()
  }

  private choose(own: Reading): Reading {
    const others = this.otherIds()
    const members = 1 + others.length
    // Use the local clock, but do not record it as agreed: a member that is starting knows no other members yet.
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
    // Re-anchor the agreed time to the nearest clock that is still close to it, so that the drift of the monotonic
    // clock does not accumulate.
    const distanceOf = ({ offsetMs }: Reading) => Math.abs(offsetMs - agreed.offsetMs)
    const [nearest = agreed] = known
      .filter((one) => agree(one, agreed, notableGapMs))
      .sort((a, b) => distanceOf(a) - distanceOf(b))
    this.agreed = nearest
    return this.agreed
  }
}
