/**
 * Transactions of one client whose first lock is on the same key ask the store for it one after another.
 *
 * Each request that waits in a store costs it work: the client repeats it every second, with a look at the holder. With many of them
 * a slow store has no time left for the holder's commit. A transaction without locks cannot be part of a deadlock, so the detector
 * need not see its wait. It keeps its place too, because the store serves the oldest start timestamp first.
 */
import { Effect } from "effect"
import type { Place } from "./KeyQueue.ts"
import type { RunningBody } from "./RunningBodies.ts"
import type { TxnParts } from "./TxnParts.ts"

/** This long before its deadline a transaction asks by itself. Its error then tells a locked key from a store that is down. */
const ownRequestMs = 2_000

export class FirstLock implements RunningBody {
  readonly dueMs: number
  private readonly parts: TxnParts
  private readonly place: Place
  private onEnded: (() => void) | undefined

  constructor(parts: TxnParts, key: Uint8Array, deadlineMs: number) {
    this.parts = parts
    this.place = parts.firstLocks.enter(key)
    this.dueMs = deadlineMs - Math.min(ownRequestMs, (deadlineMs - parts.routing.runner.nowMs()) / 2)
  }

  /** Ends when the earlier transactions have got their locks, or after `leave`. */
  wait(): Effect.Effect<void> {
    if (!this.place.isWaiting || this.place.hasLeft) return Effect.void
    return Effect.callback((resume) => {
      this.onEnded = () => resume(Effect.yieldNow)
      this.place.onTurn = () => this.endWait()
      this.parts.bodies.add(this)
    })
  }

  /** Call it when the request has ended, and as soon as the transaction has any lock. */
  leave(): void {
    this.parts.firstLocks.leave(this.place)
    this.endWait()
  }
  onDue(): void {
    this.leave()
  }
  abandon(): void {
    this.leave()
  }

  private endWait(): void {
    const { onEnded } = this
    if (onEnded === undefined) return
    this.onEnded = undefined
    this.parts.bodies.delete(this)
    onEnded()
  }
}
