/**
 * Wraps etcd for clients, to protect the keys that mirror txn safe points. Only a plain put may change such a key, and
 * it must pass the checks of GcState.ts. Without this guard the key could fall below the safe point, and clients that
 * read it would not notice that their versions are gone.
 */
import type { etcdserverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { EtcdService, OwnEtcd } from "../etcd/EtcdService.ts"
import { includes, type KeyRange, nameOf, rangeOf } from "../etcd/KeyRange.ts"
import type { GcStateService } from "./GcState.ts"
import { etcdPrefixOf, type Scopes } from "./Scopes.ts"
import { SAVED_SAFE_POINT_KEY, safePointIn } from "./savedSafePoint.ts"

/** The ranges that a transaction may change, whatever its comparisons find. */
const changedBy = ({ failure, success }: etcdserverpb.TxnRequest): ReadonlyArray<KeyRange> =>
  [...success, ...failure].flatMap(({ request }) => {
    if (request?.case === "requestPut") return [rangeOf(request.value.key, new Uint8Array())]
    if (request?.case === "requestDeleteRange") return [rangeOf(request.value.key, request.value.rangeEnd)]
    return request?.case === "requestTxn" ? changedBy(request.value) : []
  })

export const guardedEtcd = (
  etcd: OwnEtcd,
  scopes: Scopes,
  beforeMove: (state: GcStateService, ts: bigint) => Effect.Effect<void, SchedulerError>
): EtcdService => {
  const find = (isMeant: (key: string, state: GcStateService) => boolean) => {
    for (const [keyspaceId, state] of scopes.all) {
      const key = etcdPrefixOf(keyspaceId) + SAVED_SAFE_POINT_KEY
      if (isMeant(key, state)) return { key, state }
    }
    return undefined
  }
  const refuse = (key: string, what: string) =>
    Effect.fail(schedulerError("refused", `${key} is a safe point, which only a plain put changes: ${what}`))
  return {
    ...etcd,
    put: (request) => {
      const name = nameOf(request.key)
      const found = name.endsWith(SAVED_SAFE_POINT_KEY) ? find((key) => key === name) : undefined
      if (found === undefined) return etcd.put(request)
      // Refuse only a lease that exists. With an unknown lease, the put fails later with etcd's own error.
      if (etcd.leases().includes(request.lease)) return refuse(found.key, "it cannot have a lease")
      const before = Effect.flatMap(safePointIn(request), (ts) => beforeMove(found.state, ts))
      return Effect.andThen(before, found.state.putSaved(request))
    },
    deleteRange: (request) => {
      const range = rangeOf(request.key, request.rangeEnd)
      if (find((key) => includes(range, key)) === undefined) return etcd.deleteRange(request)
      // The range may cover the key of a safe point that has never moved, because that key does not exist yet.
      const checked = Effect.suspend(() => {
        const found = find((key, state) => includes(range, key) && state.txnSafePoint() !== 0n)
        return found === undefined
          ? etcd.deleteRange(request)
          : refuse(found.key, "leave it out of the range to delete")
      })
      return scopes.withoutMoves(checked)
    },
    txn: (request) => {
      const ranges = changedBy(request)
      const found = find((key) => ranges.some((range) => includes(range, key)))
      return found === undefined ? etcd.txn(request) : refuse(found.key, "leave it out of the transaction")
    }
  }
}
