/** Runs the functions of live queries, each on a new snapshot, and only a bounded number at a time. */
import type { Store } from "@reefkv/client"
import type { RerunPlans } from "../calls/RerunPlans.ts"
import type { Shapes } from "../collections/shapes/shapes.ts"
import { errorIn } from "../errors/errors.ts"
import type { Clock } from "../time/Clock.ts"
import type { DatabaseSnapshot } from "./DatabaseSnapshot.ts"
import type { Dependencies } from "./Dependencies.ts"
import { Feeds } from "./Feeds.ts"
import type { QueryContext } from "./QueryContext.ts"
import { QuerySnapshot } from "./QuerySnapshot.ts"

/** The most runs that can hold a slot at the same time. Further runs wait for a slot in the order of their arrival. */
export const slotsMax = 64
/**
 * A run that takes longer than this releases its slot and continues, so that slow queries do not block other queries.
 */
export const slotHoldMs = 1_000
/** A query fails if one run waits this long for something other than its reads. */
export const waitMsMax = 60_000

export type Query<A> = (snapshot: DatabaseSnapshot) => A | Promise<A>

export interface RunHost {
  readonly store: Store
  readonly shapes: Shapes
  readonly clock: Clock
  readonly context: QueryContext
}

export class Runs {
  readonly feeds: Feeds
  private readonly host: RunHost
  private readonly slots = new Set<object>()
  private readonly waiting = new Map<object, () => void>()
  private running = 0

  constructor(host: RunHost) {
    this.host = host
    this.feeds = new Feeds(host.store, host.clock, () => this.running > 0)
  }

  /**
   * Runs the query once, and passes its result to `finish`. The feeds keep their recent changes until `finish` has
   * returned, so `finish` can subscribe without missing a change. If `signal` is aborted, the call rejects at once and
   * releases the run's slot and snapshot.
   */
  async run<A, B>(
    query: Query<A>,
    plans: RerunPlans,
    signal: AbortSignal,
    finish: (result: A, read: Dependencies) => B
  ): Promise<B> {
    const { context, shapes, store } = this.host
    const ended = new AbortController()
    const { promise: stopped, reject: stop } = Promise.withResolvers<never>()
    const onAbort = (): void => stop(signal.reason)
    signal.addEventListener("abort", onAbort)
    let snapshot: QuerySnapshot | undefined
    this.running += 1
    try {
      await Promise.race([stopped, this.acquireSlot(ended)])
      snapshot = new QuerySnapshot(store, this.feeds)
      this.limitTime(ended, snapshot).catch(stop)
      const view = await Promise.race([stopped, snapshot.begin(shapes, plans)])
      const result = await Promise.race([stopped, context.enter(ended, async () => query(view))])
      signal.throwIfAborted()
      if (snapshot.failure !== undefined) throw snapshot.failure
      return finish(result, snapshot.dependencies)
    } catch (error) {
      // Prefer the read's own error, because the query may have wrapped it in another error.
      throw snapshot?.failure ?? error
    } finally {
      this.running -= 1
      signal.removeEventListener("abort", onAbort)
      snapshot?.end()
      context.leave(ended)
      this.releaseSlot(ended)
      ended.abort(null)
    }
  }

  /**
   * Releases the run's slot after `slotHoldMs`, and rejects after `waitMsMax`. It counts pauses instead of reading the
   * clock, because a test can move the clock by hours during a run.
   */
  private async limitTime(run: AbortController, snapshot: QuerySnapshot): Promise<void> {
    for (let waitedMs = 0; waitedMs < waitMsMax; waitedMs += snapshot.openReads === 0 ? slotHoldMs : 0) {
      await this.host.clock.pause(slotHoldMs, run.signal)
      if (run.signal.aborted) return
      this.releaseSlot(run)
    }
    throw errorIn("live", `the query has waited ${waitMsMax / 1_000} s for something other than its reads`)
  }

  private acquireSlot(run: object): Promise<void> | undefined {
    if (this.slots.size >= slotsMax) return new Promise((resolve) => this.waiting.set(run, resolve))
    this.slots.add(run)
    return undefined
  }

  private releaseSlot(run: object): void {
    this.waiting.delete(run)
    if (!this.slots.delete(run)) return
    const [first] = this.waiting
    if (first === undefined) return
    const [next, start] = first
    this.waiting.delete(next)
    this.slots.add(next)
    start()
  }
}
