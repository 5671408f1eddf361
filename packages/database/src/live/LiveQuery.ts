/**
 * One loop over the results of a live query. The query runs only while its reader waits in `next`, so a slow reader skips
 * states and nothing queues.
 *
 *   stale ── the reader asks ──▶ running ──▶ current ── a change, an expiry, or a lost feed ──▶ stale
 */

import { hold, type Store } from "@reefkv/client"
import { makeSequence } from "../background/sequence.ts"
import { RerunPlans } from "../calls/RerunPlans.ts"
import { errorIn } from "../errors/errors.ts"
import { named } from "../errors/namedKeys.ts"
import { Unstorable } from "../format/Copier.ts"
import { msOf } from "../format/timestamps.ts"
import { encodeExactly } from "../format/values.ts"
import type { Clock } from "../time/Clock.ts"
import type { Dependencies } from "./Dependencies.ts"
import type { Subscriber } from "./Feed.ts"
import { isTransient, retryMs } from "./isTransient.ts"
import type { Query, Runs } from "./Runs.ts"

const resultLimits = { depthMax: 512, bytesMax: 64 * 2 ** 20 }
/**
 * While a query waits for a row to expire, it checks the cluster's time at least this often, because this machine may
 * have been suspended.
 */
const expiryCheckMsMax = 60_000
/**
 * The shortest pause between two checks for an expiry. The cluster's time moves in steps, so it can lag slightly behind
 * the timer.
 */
const expiryCheckMsMin = 10
/**
 * About what a run on the cheaper plan of a `find` costs, in rows. After n reruns, a `find` may keep a first plan of n
 * times as many rows, so that plan never costs more than the reruns did. n starts again after `rerunsMax`.
 */
const rowsPerRerun = 512
const rerunsMax = 20

export interface QueryHost {
  readonly store: Store
  readonly clock: Clock
  readonly runs: Runs
  /** The loops that have begun and not ended. */
  readonly open: Set<Subscriber>
}

const done = { done: true, value: undefined } as const

export class LiveQuery<A> implements AsyncIterator<A>, Subscriber {
  private readonly host: QueryHost
  private readonly query: Query<A>
  private readonly ending = new AbortController()
  private readonly inOrder = makeSequence()
  private readonly plans = new RerunPlans()
  private isStale = true
  /** The key whose change has made the last result stale, if another plan of a `find` might not have read it. */
  private changedKey: Uint8Array | undefined
  /** The reruns for such keys since a `find` has last kept its first plan. */
  private reruns = 0
  /** The last result that the reader got. It is kept encoded, because the reader may change the result itself. */
  private last: Uint8Array | undefined
  /** An error that has not been delivered to the reader yet. */
  private failure: { readonly error: unknown } | undefined
  private unsubscribes: ReadonlyArray<() => void> = []
  private expiry: AbortController | undefined
  private wake: (() => void) | undefined

  constructor(host: QueryHost, query: Query<A>) {
    this.host = host
    this.query = query
    host.open.add(this)
  }

  /** Returns the next result. As with a watch, the query keeps the process alive only while a reader is waiting. */
  next(): Promise<IteratorResult<A>> {
    return hold(this.inOrder(() => this.nextResult()))
  }

  async return(): Promise<IteratorResult<A>> {
    this.failure = undefined
    this.end()
    return done
  }

  onChange(key?: string): void {
    const changed = key === undefined ? undefined : Buffer.from(key, "latin1")
    if (changed !== undefined && this.plans.choiceAt(changed) !== undefined) this.changedKey = changed
    this.isStale = true
    this.wake?.()
  }

  onFailure(error: unknown): void {
    if (this.ending.signal.aborted) return
    this.failure = { error }
    this.end()
  }

  private async nextResult(): Promise<IteratorResult<A>> {
    while (!this.ending.signal.aborted) {
      if (this.isStale) {
        const result = await this.run()
        if (result !== undefined && !this.ending.signal.aborted) return result
      } else {
        await new Promise<void>((resolve) => {
          this.wake = resolve
        })
      }
    }
    const { failure } = this
    this.failure = undefined
    if (failure !== undefined) throw named(failure.error)
    return done
  }

  /** Runs the query once. Returns undefined if there is no new result. */
  private async run(): Promise<IteratorResult<A> | undefined> {
    const { signal } = this.ending
    this.preparePlans()
    try {
      return await this.host.runs.run(this.query, this.plans, signal, (value, dependencies) => {
        const encoded = encodedResult(value)
        this.follow(dependencies)
        if (this.last !== undefined && Buffer.compare(this.last, encoded) === 0) return undefined
        // Copy the bytes, because the encoder returns a view of a large buffer.
        this.last = new Uint8Array(encoded)
        return { done: false, value }
      })
    } catch (error) {
      // An error before the first result is thrown, as for any other read. After the first result, transient errors are
      // retried, as in a watch.
      if (this.last !== undefined && isTransient(error)) await this.host.clock.pause(retryMs, signal)
      else this.onFailure(error)
      return undefined
    }
  }

  private preparePlans(): void {
    const { changedKey: key, plans } = this
    if (plans.hasKeptFirst) this.reruns = 0
    if (key !== undefined) this.reruns = (this.reruns % rerunsMax) + 1
    plans.prepare(key && { key, firstRowsMax: this.reruns * rowsPerRerun })
  }

  /**
   * Replaces the subscriptions of the last run. The new subscriptions are made before the old ones end, so that their
   * feeds stay open.
   */
  private follow(dependencies: Dependencies): void {
    const { expiresMs, ts } = dependencies
    this.isStale = false
    this.changedKey = undefined
    const { feeds } = this.host.runs
    const unsubscribes = dependencies.byFeed().map(({ ranges, watched }) => feeds.subscribe(watched, this, ts, ranges))
    this.unfollow()
    this.unsubscribes = unsubscribes
    if (expiresMs === Number.POSITIVE_INFINITY) return
    this.expiry = new AbortController()
    void this.awaitExpiry(expiresMs, msOf(ts), this.expiry.signal)
  }

  private unfollow(): void {
    for (const unsubscribe of this.unsubscribes) unsubscribe()
    this.unsubscribes = []
    this.expiry?.abort(null)
    this.expiry = undefined
  }

  /**
   * Marks the query as stale when the cluster's time reaches `expiresMs`. No feed reports an expiry, because it is not
   * a write.
   */
  private async awaitExpiry(expiresMs: number, snapshotMs: number, signal: AbortSignal): Promise<void> {
    const { clock, store } = this.host
    try {
      for (let nowMs = snapshotMs; nowMs < expiresMs; nowMs = msOf(await store.snapshot().timestamp())) {
        await clock.pause(Math.min(Math.max(expiresMs - nowMs, expiryCheckMsMin), expiryCheckMsMax), signal)
        if (signal.aborted || this.isStale) return
      }
    } catch {
      // Ignore the error and rerun the query. The run needs a timestamp too, so it gets the same error and handles it.
    }
    if (!signal.aborted) this.onChange()
  }

  private end(): void {
    this.host.open.delete(this)
    this.ending.abort()
    this.unfollow()
    this.wake?.()
  }
}

const encodedResult = (value: unknown): Uint8Array => {
  try {
    return encodeExactly(value, resultLimits)
  } catch (error) {
    if (!(error instanceof Unstorable)) throw error
    const rule = "a result must be a value that a row could hold, with all reads awaited and lists read by toArray()"
    throw errorIn("live", `${rule}. This one is not: ${error.message}`)
  }
}
