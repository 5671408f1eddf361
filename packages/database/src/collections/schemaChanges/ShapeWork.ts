/**
 * The context that all steps of a schema change share. A shape is the stored description of a collection, which
 * programs cache under a lease.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { later, msOf, uniqueCheckKey } from "@reefkv/format/internal"
import type { Lifetime } from "../../background/Background.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { readShape, writeShape } from "../shapes/storedShape.ts"

export interface ShapeWork extends Lifetime {
  readonly store: ByteStore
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

/**
 * Like `outlastLease`, after a change of the shape that makes all writers scan for their unique values. It also makes
 * each transaction retry that scans an older snapshot, which lacks the rows of the last writers that did not scan.
 * Such a transaction has either written the shared key, or read the shape.
 */
export const outlastScans = async (work: ShapeWork, collection: string): Promise<void> => {
  await outlastLease(work)
  await work.store.transaction(async (txn) => {
    txn.delete(uniqueCheckKey(collection))
    const shape = await readShape(txn, collection)
    if (shape !== undefined) writeShape(txn, collection, { ...shape, changes: shape.changes + 1 })
  })
}
