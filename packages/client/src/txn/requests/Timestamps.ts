/**
 * Obtains the timestamps of one client. A watch or a snapshot must reflect the time at which it was called, but has to
 * wait for its timestamp. Such a call is called a *moment* here.
 *
 * Invariant: no call that begins after a moment reads or commits below that moment's timestamp. Without it:
 *
 *   1. A program calls `watch`. Its request to the scheduler is slow, or fails and waits for a retry.
 *   2. The program calls `get`, which reads at timestamp 10.
 *   3. Another client commits at 11, and the watch gets 12. Neither the read nor the watch sees that commit.
 *
 * So while a moment waits, no call takes a timestamp from a store or reads without a timestamp (`needsScheduler`). A
 * timestamp from the scheduler is given to the oldest waiting moment that began before it was requested, and the
 * original requester asks again. A healthy scheduler answers in order, so only a fault causes such an extra request.
 */
import { Effect, Scheduler } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { TimestampSource } from "./TimestampFloor.ts"

interface Moment {
  /** Moments are numbered from 1, in the order of their calls. */
  number: number
  isWaiting: boolean
  ts: bigint | undefined
  readonly onTimestamp: ((ts: bigint) => void) | undefined
  next: Moment | undefined
}

type Source = TimestampSource & { readonly isActive?: boolean }

/**
 * Runs an Effect without yielding to other fibers. It wraps the steps between a program's call and `takeForMoment`,
 * because a simulation could otherwise start the program's next call in between.
 */
export const withoutYield = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(effect, Scheduler.PreventSchedulerYield, true)

export class Timestamps {
  private readonly pd: Source
  /**
   * The head of the linked list of moments, which is the oldest moment that still waits. That moment's deadline bounds
   * the length of the list.
   */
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

  /** True if no call may take a timestamp from a store, or read without one. See also TimestampFloor.ts. */
  get needsScheduler(): boolean {
    return this.hasWaitingMoment || this.pd.isActive === true
  }

  /** Obtains a timestamp from the scheduler that is above the timestamps of all moments that began before this call. */
  take(deadlineMs: number): Effect.Effect<bigint, KvError> {
    return this.takeAfter(this.moments, deadlineMs)
  }

  /** A callback version of `take` that needs no fiber. After `onFail`, the caller should use `take`. */
  takeAtOnce(onTimestamp: (ts: bigint) => void, onFail: () => void, deadlineMs?: number): void {
    if (this.oldest === undefined) this.pd.timestampAtOnce(onTimestamp, onFail, deadlineMs)
    else {
      const offer = this.offerTo(this.moments)
      this.pd.timestampAtOnce((ts) => (offer(ts) === "free" ? onTimestamp(ts) : onFail()), onFail, deadlineMs)
    }
  }

  /**
   * Registers a moment when the Effect starts, and obtains its timestamp. `onTimestamp` is called before any later call
   * gets a timestamp.
   */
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

  /**
   * Requests timestamps until it gets one that no moment up to `lastMoment` needs. A request is only repeated after one
   * of those moments has stopped waiting, so their number bounds the requests.
   */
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

  /**
   * Returns a function that offers a timestamp to the oldest waiting moment. Call `offerTo` before the request to the
   * scheduler, and call the function with the response. The caller may use the timestamp only if the function returns
   * "free".
   */
  private offerTo(lastMoment: number): (ts: bigint) => "free" | "assigned" | "overtaken" {
    const assignedBefore = this.assignedTs
    return (ts) => {
      // Reject a timestamp below one that a moment received during this request. Earlier assignments are ignored,
      // because a scheduler that was restored from an older copy can keep issuing timestamps below them.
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
