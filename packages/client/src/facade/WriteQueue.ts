/**
 * Orders and tracks the single writes of one database or client, that is, the writes outside a program's transaction.
 * Writes of the same key take effect in the order of their calls, and `close` waits for all accepted writes.
 *
 * A write waits here in two steps. docs/internals/decisions/0043-waiting.md lists its later waits.
 *
 * 1. Backpressure. In a burst, calls wait in groups that share one promise, so that each call retains little besides
 *    its arguments. The groups wait only for writes that have passed step 2 but have not started their function,
 *    because any other write may itself be waiting for a later call.
 * 2. Call order. The write waits for earlier writes of its keys, for the timestamps of earlier snapshots, and for
 *    earlier list writes that include its row (ListWrite.ts). The preceding write may also commit this write
 *    (groupCommit.ts).
 */

import { ChurnMap } from "@reefkv/wire"
import { defaultTimeoutMs } from "../contract/arguments.ts"
import { KvError, nothingWritten } from "../contract/KvError.ts"
import { isInsideTransaction } from "../txn/attempt/runBody.ts"
import { type Claim, KeyQueue, type QueuePosition } from "../txn/locks/KeyQueue.ts"

/** The most writes that can be pending. Further writes are refused. */
export const openWritesMax = 1_048_576
/**
 * The most writes that may have left the queue without having begun their transaction. Further writes wait in groups.
 */
export const startingMax = 1_024
const groupCallsMax = 256

/**
 * How long `close` waits for running transactions. The wait is short, because a transaction's function may itself be
 * waiting for its signal to be aborted.
 */
export const closeTransactionsMsMax = 5_000
/**
 * How long `close` waits for single writes. It is longer than the timeout of one call, because a large burst needs more
 * time.
 */
export const closeWritesMsMax = 30_000
/** While `close` waits, it checks at this interval whether the cluster is still reachable. */
const askEveryMs = 1_000

export interface QueueClock {
  nowMs(): number
  /** Sleeps for `ms`, or until the signal is aborted. */
  pause(ms: number, signal: AbortSignal): Promise<void>
}

export interface WritePermit {
  readonly position?: QueuePosition | undefined
  /**
   * Reports that the write has started. Must be called when its transaction begins, or before any wait for code of the
   * program. Throws if `close` has stopped waiting for writes.
   */
  begin(): void
}
export type Start<A> = (permit: WritePermit) => Promise<A>

/**
 * A namespace of keys in the queue. Keys of different spaces never wait for each other. A string is the name of a
 * collection.
 */
export type Space = string | symbol

interface Group extends PromiseWithResolvers<void> {
  calls: number
}

class Write implements WritePermit {
  isStarting = true
  readonly position: QueuePosition
  private readonly queue: WriteQueue

  constructor(queue: WriteQueue, position: QueuePosition) {
    this.position = position
    this.queue = queue
  }

  begin(): void {
    this.queue.onBegun(this)
    this.queue.checkNotGivenUp()
  }
}

export class WriteQueue {
  readonly clock: QueueClock
  /**
   * Set while a snapshot is waiting for its timestamp. A transaction awaits this promise before it commits, so that the
   * snapshot does not see later writes.
   */
  snapshots: Promise<void> | undefined
  private readonly timeoutMs: number
  private readonly spaces = new ChurnMap<Space, KeyQueue>()
  /**
   * The groups of calls that wait in a burst. The first group stays in this list until its calls have continued, so
   * that no new call overtakes them.
   */
  private readonly groups: Array<Group> = []
  private isReleasing = false
  private starting = 0
  private writes = 0
  private transactions = 0
  private state: "open" | "closing" | "closed" = "open"
  private closing: Promise<void> | undefined
  private successes = 0
  private isCutOff = false
  private onEnded: (() => void) | undefined

  constructor(clock: QueueClock, timeoutMs = defaultTimeoutMs) {
    this.clock = clock
    this.timeoutMs = timeoutMs
  }

  /**
   * Calls `start`, in the caller's async context, when all earlier writes of the claimed keys have ended. If
   * `waitMsMax` is given, the write fails after waiting that long.
   */
  run<A>(space: Space, claim: Claim, start: Start<A>, waitMsMax?: number): Promise<A> {
    const refusal = this.refusal()
    if (refusal !== undefined) return Promise.reject(refusal)
    this.writes++
    // Only writes of rows are throttled in a burst. Other kinds of writes begin as soon as no earlier write blocks
    // them.
    const isInBurst = typeof space === "string" && (this.groups.length > 0 || this.starting >= startingMax)
    if (!isInBurst) return this.enter(space, claim, start, waitMsMax)
    // Use a bound function, because it needs less memory than a closure with its variables.
    return this.join().then((this.enter<A>).bind(this, space, claim, start, waitMsMax))
  }

  /** Runs a call that does not enter the queue, but for which `close` waits. */
  track<A>(kind: "transactions" | "writes", call: () => Promise<A>): Promise<A> {
    const refusal = this.refusal()
    if (refusal !== undefined) return Promise.reject(refusal)
    const running = call()
    this[kind]++
    return running.finally(() => {
      this[kind]--
      this.onEnded?.()
    })
  }

  /**
   * Makes later writes wait for a snapshot's timestamp, because their requests could otherwise overtake it. If taking
   * the timestamp fails, the snapshot's reads report the error.
   */
  onSnapshot(timestamp: Promise<bigint>): void {
    const all: Promise<void> = Promise.allSettled([this.snapshots, timestamp]).then(() => {
      if (this.snapshots === all) this.snapshots = undefined
    })
    this.snapshots = all
  }

  /**
   * Refuses further calls, and waits for the accepted calls. The wait ends early if the probe `answers`
   * (reachabilityProbe.ts) finds the cluster unreachable.
   */
  close(answers?: () => Promise<boolean>): Promise<void> {
    this.closing ??= this.closeOnce(answers)
    return this.closing
  }

  private async closeOnce(answers: (() => Promise<boolean>) | undefined): Promise<void> {
    this.state = "closing"
    const closed = new AbortController()
    if (answers !== undefined && this.writes + this.transactions > 0) void this.noticeCutOff(answers, closed.signal)
    await this.until(() => this.writes + this.transactions === 0, closeTransactionsMsMax)
    await this.until(() => this.writes === 0, closeWritesMsMax - closeTransactionsMsMax)
    this.state = "closed"
    closed.abort()
  }

  private async noticeCutOff(answers: () => Promise<boolean>, closed: AbortSignal): Promise<void> {
    while (!this.isCutOff) {
      await this.clock.pause(askEveryMs, closed)
      if (closed.aborted) return
      const { successes } = this
      // Also require that no write has succeeded meanwhile, because during a large burst the probe can time out on a
      // healthy cluster.
      this.isCutOff = !(await answers()) && successes === this.successes
    }
    this.onEnded?.()
  }

  /**
   * Throws if `close` has stopped waiting. A commit after that point could be missing from the backup's last upload.
   */
  checkNotGivenUp(): void {
    if (this.state === "closed") throw closedError()
  }

  onBegun(write: Write): void {
    if (!write.isStarting) return
    write.isStarting = false
    this.starting--
    this.release()
  }

  private refusal(): KvError | undefined {
    // While closing, still accept calls from inside a running transaction, which could not finish otherwise.
    if (this.state === "closed" || (this.state === "closing" && !isInsideTransaction())) return closedError()
    if (this.writes < openWritesMax) return undefined
    return new KvError({
      reason: "unavailable",
      code: "too-many-calls",
      message: `${openWritesMax} writes are pending; wait for some of them to finish`
    })
  }

  private join(): Promise<void> {
    let group = this.groups.at(-1)
    if (group === undefined || group.calls === groupCallsMax) {
      group = { ...Promise.withResolvers<void>(), calls: 0 }
      this.groups.push(group)
    }
    group.calls++
    return group.promise
  }

  private release(): void {
    const group = this.groups[0]
    if (group === undefined || this.isReleasing || this.starting >= startingMax) return
    this.isReleasing = true
    // Mark the group as full, so that no further call joins it, and the callback below runs after all of its calls.
    group.calls = groupCallsMax
    void group.promise.then(() => {
      this.groups.shift()
      this.isReleasing = false
      this.release()
    })
    group.resolve()
  }

  private enter<A>(space: Space, claim: Claim, start: Start<A>, waitMsMax: number | undefined): Promise<A> {
    let keys = this.spaces.get(space)
    if (keys === undefined) {
      keys = new KeyQueue()
      this.spaces.set(space, keys)
    }
    const place = keys.enter(claim)
    if (!place.isWaiting) return this.start(space, place, start)
    return this.waitUntilReady(place, waitMsMax).then((isInTime) =>
      this.start(space, place, isInTime ? start : timedOut)
    )
  }

  /**
   * Waits until the earlier writes of the keys have ended. Resolves with false on timeout.
   *
   * Without `waitMsMax`, the default timeout applies only if the preceding write has stalled. Many writes of one key
   * may together take longer than the timeout, but if the cluster is down, they must not each wait for a full timeout
   * in turn.
   */
  private waitUntilReady(position: QueuePosition, waitMsMax: number | undefined): Promise<boolean> {
    const endMs = this.clock.nowMs() + this.timeoutMs
    return new Promise((resolve) => {
      if (waitMsMax === undefined) {
        position.onReady = ({ hasStalled }) => resolve(!hasStalled || this.clock.nowMs() < endMs)
        return
      }
      const ready = new AbortController()
      position.onReady = () => ready.abort()
      void this.clock.pause(waitMsMax, ready.signal).then(() => resolve(ready.signal.aborted))
    })
  }

  private start<A>(space: Space, position: QueuePosition, start: Start<A>): Promise<A> {
    const write = new Write(this, position)
    this.starting++
    let running: Promise<A>
    try {
      if (position.outcome === undefined) {
        this.checkNotGivenUp()
        running = this.snapshots?.then(() => start(write)) ?? start(write)
      } else running = Promise.resolve(position.outcome() as A)
    } catch (error) {
      running = Promise.reject(error)
    }
    return running.then(
      (result) => {
        this.successes++
        this.end(space, position, write)
        return result
      },
      (error: unknown) => {
        position.hasStalled = error instanceof KvError && stallReasons.includes(error.reason)
        this.end(space, position, write)
        throw error
      }
    )
  }

  private end(space: Space, position: QueuePosition, write: Write): void {
    const keys = this.spaces.get(space)
    keys?.leave(position)
    if (keys?.size === 0) this.spaces.delete(space)
    this.writes--
    this.onBegun(write)
    this.onEnded?.()
  }

  private async until(isDone: () => boolean, msMax: number): Promise<void> {
    if (isDone() || this.isCutOff) return
    const done = new AbortController()
    this.onEnded = () => {
      if (isDone() || this.isCutOff) done.abort()
    }
    await this.clock.pause(msMax, done.signal)
  }
}

const stallReasons: ReadonlyArray<KvError["reason"]> = ["conflict", "deadline", "unavailable", "undetermined"]

const closedError = (): KvError => new KvError({ reason: "closed", message: `the database is closed${nothingWritten}` })

const timedOut = (): Promise<never> => {
  const message = `timed out waiting for an earlier write of the same key${nothingWritten}`
  return Promise.reject(new KvError({ reason: "deadline", message }))
}
