/**
 * Limits the long scans that run at once, and queues further scans in the order of their arrival.
 *
 * A waiting scan holds no snapshot and no partial reply. When a slot becomes free, it is reserved for the first waiter,
 * whose request then runs again from its start. So the router checks the epoch and the leadership again, and a newer
 * scan cannot take the slot meanwhile. A read that ends within its first slice needs no slot, and never waits.
 */
import { type errorpb, regionError } from "@reefkv/wire"
import { Effect, Exit, Latch } from "effect"

/** The maximum number of scans that wait on one store. Further scans get ServerIsBusy. */
export const scanWaitersMax = 4_096
/** The longest wait of a scan that has no deadline. */
export const scanWaitMsMax = 10_000

/** A call or stream whose long scans may wait for a slot. */
export interface ScanCaller {
  /** The number of further scans of this caller that may wait. */
  waitsLeft: number
  /** The longest wait of each scan. */
  readonly waitMsMax: number
  isCancelled: boolean
  /** The latches that end the waits of this caller. Most callers never wait, so the set is created on demand. */
  waits?: Set<Latch.Latch>
}

export const scanCaller = (waitsMax: number, waitMsMax = Number.POSITIVE_INFINITY): ScanCaller => ({
  waitsLeft: waitsMax,
  waitMsMax,
  isCancelled: false
})

/** Ends the caller's waits, because its client has cancelled the call. */
export const cancelScanWaits = (caller: ScanCaller): void => {
  caller.isCancelled = true
  for (const woken of caller.waits ?? []) woken.openUnsafe()
}

interface Waiter {
  readonly request: object
  readonly woken: Latch.Latch
}

export class ScanSlots {
  private readonly max: number
  /** The reason with which `take` refuses. `mayWait` compares this text, because an error may be copied on its way. */
  private readonly fullText: string
  private readonly waiting = new Set<Waiter>()
  /** The woken waiters that have not taken their slot yet. */
  private readonly reserved = new Set<Waiter>()
  private taken = 0

  constructor(max: number) {
    this.max = max
    this.fullText = `${max} long scans are under way`
  }

  get size(): number {
    return this.taken
  }

  /** Takes the slot that is reserved for `request`, or a free slot. Returns the refusal if there is neither. */
  take(request: object | undefined): errorpb.Error | undefined {
    const own = [...this.reserved].find((waiter) => waiter.request === request)
    if (own !== undefined) this.reserved.delete(own)
    else if (this.isFull()) return regionError.serverIsBusy(this.fullText)
    this.taken++
    return undefined
  }

  release(): void {
    this.taken--
    this.wake()
  }

  /** True if `error` is a refusal of `take`, and the scan may wait instead. */
  mayWait(error: errorpb.Error | undefined, caller: ScanCaller): boolean {
    if (error?.serverIsBusy?.reason !== this.fullText) return false
    return !caller.isCancelled && caller.waitsLeft > 0 && this.waiting.size < scanWaitersMax
  }

  /**
   * Queues `request`, and returns the effect that waits. It calls `end` once. After "ready", call `leave` when the
   * request has its reply, because the request may end without taking its slot.
   */
  wait(
    request: object,
    caller: ScanCaller,
    waitMs: number,
    end: (how: "ready" | "abandoned" | "stopping", leave: () => void) => void
  ): Effect.Effect<void> {
    const woken = Latch.makeUnsafe(false)
    const waiter = { request, woken }
    const leave = (): void => {
      this.waiting.delete(waiter)
      if (this.reserved.delete(waiter)) this.wake()
    }
    caller.waitsLeft--
    caller.waits ??= new Set()
    caller.waits.add(woken)
    this.waiting.add(waiter)
    this.wake()
    return Effect.timeoutOption(woken.await, waitMs).pipe(
      // Yield, because a woken request that is refused wakes the next one, and thousands would overflow the stack.
      Effect.andThen(Effect.yieldNow),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          caller.waitsLeft++
          caller.waits?.delete(woken)
          if (Exit.isSuccess(exit) && this.reserved.has(waiter) && !caller.isCancelled) return end("ready", leave)
          leave()
          end(Exit.isSuccess(exit) ? "abandoned" : "stopping", leave)
        })
      )
    )
  }

  private isFull(): boolean {
    return this.taken + this.reserved.size >= this.max
  }

  private wake(): void {
    for (const waiter of this.waiting) {
      if (this.isFull()) return
      this.waiting.delete(waiter)
      this.reserved.add(waiter)
      waiter.woken.openUnsafe()
    }
  }
}
