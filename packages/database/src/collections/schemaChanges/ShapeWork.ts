/**
 * The context that all steps of a schema change share. A shape is the stored description of a collection, which
 * programs cache under a lease.
 */
import type { Store } from "@reefkv/client"
import type { Lifetime } from "../../background/Background.ts"
import { later, msOf } from "../../format/timestamps.ts"
import type { Shapes } from "../shapes/shapes.ts"

export interface ShapeWork extends Lifetime {
  readonly store: Store
  readonly shapes: Shapes
  readonly leaseMs: number
}

/**
 * Waits for one lease period. Afterwards no commit and no new search can rely on a shape that was replaced before this
 * call.
 */
export const outlastLease = async ({ clock, leaseMs, signal, store }: ShapeWork): Promise<void> => {
  const end = later(await store.snapshot().timestamp(), leaseMs)
  for (;;) {
    signal.throwIfAborted()
    const now = await store.snapshot().timestamp()
    if (now > end) return
    await clock.pause(msOf(end) - msOf(now) + 1, signal)
  }
}
