/**
 * The etcd key from which older clients and the GC test suites read the txn safe point, as decimal text. In PD this key is
 * the txn safe point. Here the GC state has its own record, so each change of one is applied to the other.
 * Source: client-go `tikv/safepoint.go`; PD `pkg/utils/keypath`.
 */

import type { EtcdRefusal, SchedulerError, SchedulerServiceShape } from "@reefkv/scheduler"
import { etcdserverpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { SAVED_SAFE_POINT_KEY } from "../../contract/savedSafePointKey.ts"

const key = new TextEncoder().encode(SAVED_SAFE_POINT_KEY)
const toText = new TextEncoder()
const fromText = new TextDecoder()

type Answer<A> = Effect.Effect<A, EtcdRefusal | SchedulerError>

export interface SavedSafePoint {
  /** Writes the txn safe point to the key, if they differ. To be run after each change, and at the start. */
  readonly save: Answer<void>
  /** A put of any key. If it is this one, the txn safe point is advanced to its value. */
  put(request: etcdserverpb.PutRequest): Answer<etcdserverpb.PutResponse>
}

export const makeSavedSafePoint = (scheduler: SchedulerServiceShape): SavedSafePoint => {
  // One at a time: otherwise, of two concurrent writes, the older value could be the last.
  const oneAtATime = Semaphore.makeUnsafe(1)
  return {
    save: oneAtATime.withPermit(
      Effect.gen(function* () {
        const { txnSafePoint } = yield* scheduler.getGcState(undefined)
        const { kvs } = yield* scheduler.etcd.range(etcdserverpb.RangeRequest.create({ key }))
        const saved = kvs[0] === undefined ? "0" : fromText.decode(kvs[0].value)
        if (saved === txnSafePoint.toString()) return
        const value = toText.encode(txnSafePoint.toString())
        yield* scheduler.etcd.put(etcdserverpb.PutRequest.create({ key, value }))
      })
    ),
    put: (request) =>
      Effect.tap(scheduler.etcd.put(request), () => {
        const value = fromText.decode(request.value)
        if (Buffer.compare(request.key, key) !== 0 || !/^\d{1,20}$/.test(value)) return Effect.void
        // If a barrier prevents it, or the value is too low or in the future, only the key is written, as in etcd.
        return Effect.catchIf(
          scheduler.advanceTxnSafePoint(BigInt(value)),
          (error) => error.reason !== "unavailable",
          () => Effect.void
        )
      })
  }
}
