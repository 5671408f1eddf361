/** What every part of the transactional client needs: requests to the stores, timestamps, and backoffs. */
import { type Deferred, Duration, Effect, type Random } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import type { BatchCommand, RegionReply } from "../../routing/Command.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { type Batch, runBatch } from "../../routing/runBatch.ts"
import { type Backoff, backoffs } from "../../time/backoff.ts"
import { TimestampFloor } from "./TimestampFloor.ts"
import { Timestamps } from "./Timestamps.ts"

export class TxnRequests {
  readonly routing: Routing
  readonly timestamps: Timestamps
  readonly floor: TimestampFloor
  /**
   * This client's transactions whose locks are being committed or rolled back in the background, indexed by start
   * timestamp. Each Deferred yields true if all locks were removed.
   */
  readonly finishing = new Map<bigint, Deferred.Deferred<boolean>>()
  /** Runs work in the background. Closing the client waits a short time for that work. */
  readonly finish: (effect: Effect.Effect<void>) => void
  private readonly random: (typeof Random.Random)["Service"]

  constructor(routing: Routing, random: (typeof Random.Random)["Service"], finish: TxnRequests["finish"]) {
    this.routing = routing
    this.floor = new TimestampFloor(routing.pd, routing.runner)
    this.timestamps = new Timestamps(this.floor)
    this.random = random
    this.finish = finish
  }

  /** True if the store and the scheduler are in this process, where they usually answer synchronously. */
  get isInProcess(): boolean {
    return this.routing.stores.readNow !== undefined
  }

  /** Backs off before a retry. Fails with `error` if the backoff would reach the deadline. */
  pause(backoff: Backoff, deadlineMs: number, error: () => KvError): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      const waitMs = backoff.next(backoffs.transaction, this.random.nextDoubleUnsafe())
      const { runner } = this.routing
      // Sleep on the client's clock, to which the deadline refers. The fiber of a promise-based call has a different
      // clock.
      return runner.nowMs() + waitMs < deadlineMs ? runner.clock.sleep(Duration.millis(waitMs)) : Effect.fail(error())
    })
  }

  /**
   * Returns the result of `work`. If the deadline comes first, it interrupts `work` and returns the result of `orElse`.
   */
  until<A, E>(deadlineMs: number, work: Effect.Effect<A, E>, orElse: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { runner } = this.routing
    const over = runner.clock.sleep(Duration.millis(Math.max(1, deadlineMs - runner.nowMs())))
    return Effect.raceFirst(work, Effect.flatMap(over, orElse))
  }

  /**
   * Obtains a timestamp. If `onMoment` is given, all calls that begin later get higher timestamps
   * (`Timestamps.takeForMoment`).
   */
  timestamp(deadlineMs: number, onMoment?: (ts: bigint) => void): Effect.Effect<bigint, KvError> {
    const { timestamps } = this
    return onMoment === undefined ? timestamps.take(deadlineMs) : timestamps.takeForMoment(deadlineMs, onMoment)
  }

  /** Sends the items to their regions. `onReply` gets each reply, with the items of the request. */
  each<Reply extends RegionReply, Item extends KeyItem>(
    items: ReadonlyArray<Item>,
    deadlineMs: number,
    make: (group: ReadonlyArray<Item>) => BatchCommand<Reply, Item>,
    onReply: (reply: Reply, taken: ReadonlyArray<Item>) => KvError | undefined = () => undefined,
    options: Partial<Pick<Batch<Reply, Item>, "cutOf" | "shrink" | "takesLateReplies">> = {}
  ): Effect.Effect<void, KvError> {
    const [only] = items
    // A single key does not need to be grouped by region.
    if (only !== undefined && items.length === 1 && options.takesLateReplies !== true) {
      const { command } = make(items)
      return Effect.flatMap(this.routing.runner.runUntil(command, deadlineMs), ({ reply }) => {
        const refusal = onReply(reply, items)
        return refusal === undefined ? Effect.void : Effect.fail(refusal)
      })
    }
    return runBatch(this.routing, {
      items,
      deadlineMs,
      make,
      onReply: (reply, _, taken) => onReply(reply, taken),
      shrink: false,
      mayPace: true,
      ...options
    })
  }
}
