/**
 * Backpressure for writes: while the gate is closed, writes wait in the order of their calls. Each caller adds at most
 * one waiting write.
 */
import { Deferred, Effect } from "effect"
import type { EngineError } from "./EngineError.ts"

type Result = Effect.Effect<void, EngineError>

export class WriteGate {
  private readonly isOpen: () => boolean
  private readonly held: Array<{
    readonly write: () => Result
    readonly result: Deferred.Deferred<void, EngineError>
  }> = []

  constructor(isOpen: () => boolean) {
    this.isOpen = isOpen
  }

  get hasWaiting(): boolean {
    return this.held.length > 0
  }

  /** Runs `write` now, or once the gate is open and all earlier writes have run. An interrupted write leaves the queue. */
  admit(write: () => Result): Result {
    if (this.held.length === 0 && this.isOpen()) return write()
    // Queue the write now, not in the returned effect. The fiber may yield before it runs that effect, and would then
    // miss a call of `letIn`.
    const waiting = { write, result: Deferred.makeUnsafe<void, EngineError>() }
    this.held.push(waiting)
    return Effect.onInterrupt(Deferred.await(waiting.result), () =>
      Effect.sync(() => {
        const at = this.held.indexOf(waiting)
        if (at >= 0) this.held.splice(at, 1)
      })
    )
  }

  /** Runs the waiting writes while the gate is open. Call it whenever the gate may have opened. */
  letIn(): void {
    while (this.held.length > 0 && this.isOpen()) {
      const { result, write } = this.held.shift()!
      Deferred.doneUnsafe(result, write())
    }
  }

  /** Ends all waiting writes with `failure`, without running them. */
  refuse(failure: Effect.Effect<never, EngineError>): void {
    for (const { result } of this.held.splice(0)) Deferred.doneUnsafe(result, failure)
  }
}
