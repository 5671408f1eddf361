/**
 * The single writes of one database or client, from their call to their end. Writes of the same key take effect in the
 * order of their calls, and `close` waits for all that were accepted.
 *
 * These are all the waits of a write, in their order. A transaction of the program begins at 3, and CallOrder.ts orders its calls.
 *
 * 1. Back-pressure (here). In a burst, calls wait in groups that share one promise, so each keeps little besides its arguments.
 *    Only writes between 2 and the start of their function hold the groups back: any other may be waiting for a later call.
 * 2. Call order (here): behind the earlier writes of its keys, the timestamps of snapshots, and lists with its row (ListWrite.ts).
 *    The write ahead may commit this one too, which then ends without the further steps (groupCommit.ts).
 * 3. Admission (admission.ts) bounds the open transactions of the process. Then the timeout starts, and the function runs.
 * 4. Its first lock waits for this client's earlier requests for that key (QueueWait.ts), because each waiting request costs the
 *    store work. Without locks it cannot be in a deadlock. All locks then wait in the store, the oldest first (LockWait.ts).
 * 5. A small commit waits for this client's earlier commits of its keys (QueueWait.ts). From a wait in the store, the answers would
 *    arrive one by one, and later requests would share no messages. At a lock it waits or gives way (prewriteConflicts.ts).
 * 6. After a conflict (Reruns.ts) it waits for this client's earlier reruns (RerunQueue.ts), locks the keys if other clients write
 *    them (RerunLock.ts), and runs the function again. Steps 2, 4, 5 and 6 each use a KeyQueue. Only 1 and 2 decide the order of writes.
 */
import {
  type Claim,
  defaultTimeoutMs,
  isInsideTransaction,
  KeyQueue,
  KvError,
  nothingWritten,
  type QueuePosition
} from "@reefkv/network-client/internal"
import { ChurnMap } from "@reefkv/wire/internal"

/** More writes are refused. */
export const openWritesMax = 1_048_576
/** Further writes wait in groups. */
export const startingMax = 1_024
const groupCallsMax = 256

/** How long `close` waits for the functions of transactions, which may be waiting for their signal. */
export const closeTransactionsMsMax = 5_000
/** How long `close` waits for single writes. A large burst needs more time than one call has. */
export const closeWritesMsMax = 30_000
/** While `close` waits, it asks after each such pause whether the cluster still serves. */
const askEveryMs = 1_000

export interface QueueClock {
  nowMs(): number
  /** Ends early if the signal is aborted. */
  pause(ms: number, signal: AbortSignal): Promise<void>
}

export interface WritePermit {
  readonly position?: QueuePosition | undefined
  /** Call it when the transaction of the write begins, or before any wait for the program. Throws if `close` has given up. */
  begin(): void
}
export type Start<A> = (permit: WritePermit) => Promise<A>

/** Keys of different spaces are unrelated. A string is the name of a collection. */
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
  /** Set while a snapshot waits for its timestamp. A transaction awaits it before the commit. */
  snapshots: Promise<void> | undefined
  private readonly timeoutMs: number
  private readonly spaces = new ChurnMap<Space, KeyQueue>()
  /** The first one stays here until its calls have continued, so that no new call overtakes them. */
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
   * Calls `start`, in the asynchronous context of the caller, when all earlier writes of the claimed keys have ended.
   * It waits for those at most `waitMsMax`.
   */
  run<A>(space: Space, claim: Claim, start: Start<A>, waitMsMax?: number): Promise<A> {
    const refusal = this.refusal()
    if (refusal !== undefined) return Promise.reject(refusal)
    this.writes++
    // A burst of rows must not delay other kinds of writes, which begin as soon as no earlier write blocks them.
    const isInBurst = typeof space === "string" && (this.groups.length > 0 || this.starting >= startingMax)
    if (!isInBurst) return this.enter(space, claim, start, waitMsMax)
    // A bound function is smaller than a closure with its variables.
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

  /** Later writes wait for the timestamp, because their requests could overtake it. The snapshot's reads report a failure. */
  onSnapshot(timestamp: Promise<bigint>): void {
    const all: Promise<void> = Promise.allSettled([this.snapshots, timestamp]).then(() => {
      if (this.snapshots === all) this.snapshots = undefined
    })
    this.snapshots = all
  }

  /** Refuses further calls, and waits for the accepted ones. `answers` (answersOf.ts) can end the wait. */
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
      // During a large burst, the question may wait too long in a cluster that serves.
      this.isCutOff = !(await answers()) && successes === this.successes
    }
    this.onEnded?.()
  }

  /** What commits after `close` has given up could be missing from the last upload of the backup. */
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
    // A running transaction can finish only if the calls of its function work.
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
    // The group takes no further call, so the following reaction is its last one.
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
    // The planted bugs of released tests match the name of this variable.
    const place = keys.enter(claim)
    if (!place.isWaiting) return this.start(space, place, start)
    return this.waitUntilReady(place, waitMsMax).then((isInTime) =>
      this.start(space, place, isInTime ? start : timedOut)
    )
  }

  /**
   * Resolves with false on timeout. The default timeout counts only behind a write that has stalled. Many writes of one
   * key may take longer than that together, but they must not each wait anew for a dead cluster.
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
