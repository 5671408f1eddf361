/**
 * The timestamps of one client. A watch or a snapshot stands for the *moment* of its call, but has to wait for its timestamp.
 *
 * Invariant: no call that begins after a moment reads or commits below that moment's timestamp. Without it:
 *
 *   1. A program calls `watch`. Its request to the scheduler is slow, or fails and waits for a retry.
 *   2. The program calls `get`, which reads at timestamp 10.
 *   3. Another client commits at 11, and the watch gets 12. Neither the read nor the watch has that commit.
 *
 * So while a moment waits, no call takes a timestamp from a store or reads without one (`hasWaitingMoment`). A timestamp
 * from the scheduler goes to the oldest moment that began before its request, and the caller that requested it asks again.
 * A healthy scheduler answers in order, so only a fault causes such a further request.
 */
import { Effect, Scheduler } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { PdClient } from "../pd/PdClient.ts"

interface Moment {
  /** Moments are numbered from 1, in the order of their calls. */
  number: number
  isWaiting: boolean
  ts: bigint | undefined
  readonly onTimestamp: ((ts: bigint) => void) | undefined
  next: Moment | undefined
}

type Source = Pick<PdClient, "timestamp" | "timestampAtOnce">

/** For the steps between a program's call and `takeForMoment`. A simulation could otherwise run the next call in between. */
export const withoutYield = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(effect, Scheduler.PreventSchedulerYield, true)

export class Timestamps {
  private readonly pd: Source
  /** A linked list that starts at the oldest waiting moment. The deadline of that moment bounds it. */
  private oldest: Moment | undefined
  private newest: Moment | undefined
  private moments = 0
  /** The last timestamp that a moment has received. */
  private assignedTs = 0n

  constructor(pd: Source) {
    this.pd = pd
  }

  get hasWaitingMoment(): boolean {
    return this.oldest !== undefined
  }

  /** `PdClient.timestamp`, above the timestamps of all moments that began before this call. */
  take(deadlineMs: number): Effect.Effect<bigint, KvError> {
    return this.takeAfter(this.moments, deadlineMs)
  }

  /** `take` without a fiber. `onFail`: use `take`. */
  takeAtOnce(onTimestamp: (ts: bigint) => void, onFail: () => void): void {
    if (this.oldest === undefined) this.pd.timestampAtOnce(onTimestamp, onFail)
    else {
      const offer = this.offerTo(this.moments)
      this.pd.timestampAtOnce((ts) => (offer(ts) === "free" ? onTimestamp(ts) : onFail()), onFail)
    }
  }

  /** The timestamp of the moment at which the Effect starts. `onTimestamp` is called before any later call gets one. */
  takeForMoment(deadlineMs: number, onTimestamp?: (ts: bigint) => void): Effect.Effect<bigint, KvError> {
    return Effect.suspend(() => {
      const moment: Moment = { number: 0, isWaiting: true, ts: undefined, onTimestamp, next: undefined }
      const wait = Effect.suspend(() => {
        this.add(moment)
        return this.askFor(moment, deadlineMs)
      })
      return Effect.ensuring(
        wait,
        Effect.sync(() => this.remove(moment))
      )
    })
  }

  /** Each repetition follows the end of one of the moments up to `lastMoment`, so their number bounds the requests. */
  private takeAfter(lastMoment: number, deadlineMs: number): Effect.Effect<bigint, KvError> {
    const request = this.pd.timestamp(deadlineMs)
    if (this.oldest === undefined || this.oldest.number > lastMoment) return request
    const offer = this.offerTo(lastMoment)
    return Effect.flatMap(request, (ts) =>
      offer(ts) === "free" ? Effect.succeed(ts) : this.takeAfter(lastMoment, deadlineMs)
    )
  }

  private askFor(moment: Moment, deadlineMs: number): Effect.Effect<bigint, KvError> {
    const offer = this.offerTo(this.moments)
    return Effect.matchEffect(this.pd.timestamp(deadlineMs), {
      onSuccess: (ts) => {
        offer(ts)
        return moment.ts === undefined ? this.askFor(moment, deadlineMs) : Effect.succeed(moment.ts)
      },
      onFailure: (error) => (moment.ts === undefined ? Effect.fail(error) : Effect.succeed(moment.ts))
    })
  }

  /** Call it before a request, and pass the answer to the result. The caller may use only a free timestamp. */
  private offerTo(lastMoment: number): (ts: bigint) => "free" | "assigned" | "overtaken" {
    const assignedBefore = this.assignedTs
    return (ts) => {
      // Only an assignment during the request counts, because a scheduler from an older copy can stay below earlier ones.
      if (this.assignedTs !== assignedBefore && ts < this.assignedTs) return "overtaken"
      const { oldest } = this
      if (oldest === undefined || oldest.number > lastMoment) return "free"
      this.assignedTs = ts
      oldest.ts = ts
      this.remove(oldest)
      oldest.onTimestamp?.(ts)
      return "assigned"
    }
  }

  private add(moment: Moment): void {
    moment.number = ++this.moments
    if (this.newest === undefined) this.oldest = moment
    else this.newest.next = moment
    this.newest = moment
  }

  private remove(moment: Moment): void {
    moment.isWaiting = false
    while (this.oldest?.isWaiting === false) this.oldest = this.oldest.next
    if (this.oldest === undefined) this.newest = undefined
  }
}
