/**
 * Refuses a program's requests while its database or keyspace is half restored. A restore marks its target before the
 * first write, and removes the mark after the last check. Its own clients have no gate.
 *
 * Invariant: a request is sent only if the mark was absent at some moment of the last `restoreLeaseMs`, and a restore
 * waits that long between setting the mark and its first write. So calls need no request of their own: the client
 * renews this lease in the background while it is in use. The owner of a directory has the mark in memory, and needs
 * no lease.
 *
 * A client that cannot read the mark keeps its last answer, because raw calls must outlive an outage of the scheduler.
 * A request that is delayed on its way can also arrive during a restore.
 */
import { type Clock, Effect, Exit } from "effect"
import { KvError } from "../contract/KvError.ts"
import { monotonicMs } from "../time/monotonicMs.ts"

export const restoreLeaseMs = 1_000
const renewEveryMs = restoreLeaseMs / 2
/** The lease is renewed for this long after the last request. The first request after that waits for a new lease. */
const idleAfterMs = 10_000
/** Requests wait this long for a check. After that they get the last answer, until a check succeeds again. */
const patienceMs = 1_000

export interface GateParts {
  readonly clock: Clock.Clock
  readonly fork: (effect: Effect.Effect<void>) => unknown
  /** Returns whether the mark is set, or undefined if only `readMark` can tell. */
  readonly knownMark: () => boolean | undefined
  readonly readMark: Effect.Effect<boolean, KvError>
}

/** Where the routings of one client find its gate. It stays empty for the clients of restores and backups. */
export interface GateSlot {
  gate?: RestoreGate
}

type Waiter = (refusal: KvError | undefined) => void

const halfRestored = (): KvError =>
  new KvError({
    reason: "refused",
    code: "half-restored",
    message:
      "the database is half restored, so a part of its data is missing. Wait for the restore, run it again, or give it up with `reefkv ctl restore --abandon`"
  })

export class RestoreGate {
  private readonly parts: GateParts
  private isMarked = false
  private isUnanswered = false
  private leaseEndMs = Number.NEGATIVE_INFINITY
  private usedMs = Number.NEGATIVE_INFINITY
  private isChecking = false
  private isRenewing = false
  /** The waiters that came before the running check, and those that came later. The open calls bound their number. */
  private asked: Array<Waiter> = []
  private waiting: Array<Waiter> = []

  constructor(parts: GateParts) {
    this.parts = parts
  }

  /** Returns true if a request may be sent at once. Otherwise `ask` decides. */
  isOpen(): boolean {
    const known = this.parts.knownMark()
    if (known !== undefined) return !known
    this.usedMs = monotonicMs(this.parts.clock)
    if (!this.isRenewing) this.renew()
    return !this.isMarked && (this.usedMs < this.leaseEndMs || this.isUnanswered)
  }

  /** Calls `waiter` once, perhaps at once: with the refusal, or with undefined if a request may be sent. */
  ask(waiter: Waiter, waitMs = patienceMs): void {
    const known = this.parts.knownMark()
    if (known !== undefined) waiter(known ? halfRestored() : undefined)
    else if (this.isUnanswered) waiter(this.refusal())
    else {
      this.waiting.push(waiter)
      this.check(waitMs)
    }
  }

  /** Fails if the database is half restored. */
  pass(waitMs?: number): Effect.Effect<void, KvError> {
    return Effect.callback((resume) =>
      this.ask((refusal) => resume(refusal === undefined ? Effect.void : Effect.fail(refusal)), waitMs)
    )
  }

  /** Calls `retry` when it is worth calling `isOpen` again, and never at once. */
  whenWorthRetrying(retry: () => void): void {
    const pause = Effect.catch(this.pass(), () => Effect.sleep(renewEveryMs))
    this.parts.fork(Effect.map(Effect.andThen(pause, Effect.yieldNow), retry))
  }

  private refusal(): KvError | undefined {
    return this.isMarked ? halfRestored() : undefined
  }

  private renew(): void {
    this.isRenewing = true
    const step = Effect.map(Effect.sleep(renewEveryMs), () => {
      this.isRenewing = false
      if (monotonicMs(this.parts.clock) - this.usedMs > idleAfterMs || this.parts.knownMark() !== undefined) return
      this.check(patienceMs)
      this.renew()
    })
    this.parts.fork(step)
  }

  private check(waitMs: number): void {
    if (this.isChecking) return
    this.isChecking = true
    this.asked = this.waiting.splice(0)
    const startMs = monotonicMs(this.parts.clock)
    const giveUp = Effect.map(Effect.sleep(waitMs), () => this.onUnanswered())
    // Let a slow check go on. A short deadline would make the client drop its connection to the scheduler.
    const reading = Effect.raceFirst(this.parts.readMark, Effect.andThen(giveUp, Effect.never))
    const settle = (exit: Exit.Exit<boolean, KvError>) =>
      Effect.sync(() => {
        this.isChecking = false
        // The calls report a failure of the scheduler themselves, if they need it.
        if (Exit.isSuccess(exit)) this.onAnswer(exit.value, startMs)
        else this.onUnanswered()
      })
    this.parts.fork(Effect.ignore(Effect.onExit(reading, settle)))
  }

  private onAnswer(isMarked: boolean, startMs: number): void {
    this.isMarked = isMarked
    this.isUnanswered = false
    this.leaseEndMs = startMs + restoreLeaseMs
    // A later waiter needs its own check unless the lease covers it. The restore may have ended just before it came.
    const isCovered = !isMarked && monotonicMs(this.parts.clock) < this.leaseEndMs
    const answered = [...this.asked.splice(0), ...(isCovered ? this.waiting.splice(0) : [])]
    for (const waiter of answered) waiter(this.refusal())
    if (this.waiting.length > 0) this.check(patienceMs)
  }

  private onUnanswered(): void {
    this.isUnanswered = true
    for (const waiter of [...this.asked.splice(0), ...this.waiting.splice(0)]) waiter(this.refusal())
  }
}
