/**
 * A fault that exposes work that is not awaited. It applies when the function of a job or a transaction returns while a
 * timer or a call that it has started is still pending:
 *
 * 1. The pending work is delayed: the application's timers and the other commits of the process are postponed.
 * 2. A store accepts the commit that ends the job or the transaction.
 * 3. The process is killed, so the pending work is never done, and nothing retries it.
 */

import type { BatchedRequest } from "@reefkv/client"
import { shapeKey } from "@reefkv/database"
import { collectionKeyOf } from "./clusterFaults.ts"
import type { FaultActions } from "./FaultActions.ts"
import type { Incarnation, OpenBody } from "./Incarnation.ts"

/** The postponed work resumes after this time if no commit has happened, as with a read-only transaction. */
const postponesMsMax = 1_000

type IsEnd = (request: BatchedRequest) => boolean

interface SlowWork {
  readonly text: string
  /** Recognizes the commit that ends the job or the transaction. */
  readonly isEnd: IsEnd
  readonly requests: Array<() => void>
}

export class LeftWork {
  private readonly faults: FaultActions
  private readonly slow = new WeakMap<Incarnation, SlowWork>()
  /** The call sites that have had this fault. Each site gets it only once. */
  private readonly hitSites = new Set<string>()

  constructor(faults: FaultActions) {
    this.faults = faults
  }

  /** Whether the process must be spared other faults, which would keep the commit from happening. */
  protects(incarnation: Incarnation): boolean {
    return this.slow.has(incarnation)
  }

  delaysReturn(incarnation: Incarnation, site: string, body: OpenBody): Promise<void> | undefined {
    const { ends, job, timestamp } = body
    const { before, text } = ends ?? body
    const { calls, timers } = incarnation
    if ((job ?? timestamp) === undefined || this.hitSites.has(site) || !this.faults.mayHit(incarnation))
      return undefined
    // Look for calls that began within the function and are still open. The transaction that ends a job also began
    // after the job, but it does not count.
    const hasCall = [...calls].some((call) => !before.calls.has(call) && call.body !== body && !call.isInTransaction)
    if (!hasCall && !timers.hasAwaitedSince(before.timers)) return undefined
    this.hitSites.add(site)
    incarnation.tell(`${text} has started a timer or a call, and does not wait for it`)
    if (job !== undefined) this.slowDown(incarnation, text, endOfJob(job.queue))
    return timestamp?.().then((startTs) => this.slowDown(incarnation, text, endOfTransaction(startTs)))
  }

  /** Called for each request that may commit. Returns true if the request is postponed; `send` is then called later. */
  postpones(incarnation: Incarnation, request: BatchedRequest, send: () => void): boolean {
    const work = this.slow.get(incarnation)
    if (work === undefined || work.isEnd(request)) return false
    work.requests.push(send)
    return true
  }

  /**
   * Called for each request that has committed. Kills the process, and returns true, if this commit ends the job or the
   * transaction.
   */
  kills(incarnation: Incarnation, request: BatchedRequest): boolean {
    const work = this.slow.get(incarnation)
    if (work?.isEnd(request) !== true) return false
    this.faults.killAtOnce(
      incarnation,
      `after the end of ${work.text} is committed, but before the work that it has started`
    )
    return true
  }

  private slowDown(incarnation: Incarnation, text: string, isEnd: IsEnd): void {
    if (this.slow.has(incarnation)) return
    const work: SlowWork = { text, isEnd, requests: [] }
    const resumeTimers = incarnation.timers.postponeOfApplication()
    this.slow.set(incarnation, work)
    incarnation.timers.set(postponesMsMax, () => {
      this.slow.delete(incarnation)
      resumeTimers()
      for (const send of work.requests) send()
    })
  }
}

const endOfTransaction =
  (startTs: bigint): IsEnd =>
  (request) =>
    (request.case === "prewrite" || request.case === "commit") && request.value.startVersion === startTs

/**
 * Recognizes the commit that ends a job, by a key in the collection that stores the queue. That collection has the
 * queue's name.
 */
const endOfJob = (queue: string): IsEnd => {
  const start = Buffer.from(shapeKey(queue))
  const isOfQueue = (key: Uint8Array): boolean => {
    const collection = collectionKeyOf(key)
    return collection !== undefined && start.subarray(0, collection.length).equals(collection)
  }
  return (request) =>
    (request.case === "prewrite" && request.value.mutations.some(({ key }) => isOfQueue(key))) ||
    (request.case === "commit" && request.value.keys.some(isOfQueue))
}
