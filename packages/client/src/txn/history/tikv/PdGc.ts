/**
 * Reads and moves the GC safe points of PD, the scheduler of TiKV. PD's main branch has barriers and a txn safe point.
 * PD 7.5 and 8.5 have service safe points instead, and keep the txn safe point in an etcd key. Source: pd `pkg/gc`;
 * client-go `tikv/compatible_txn_safe_point_loader.go`.
 */
import { etcdserverpb, type mvccpb, pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes, toText } from "../../../contract/Bytes.ts"
import type { KvError } from "../../../contract/KvError.ts"
import { isUnimplemented } from "../../../pd/PdClient.ts"
import { callEtcdUntil } from "../../../pd/pdRecords.ts"
import type { Routing } from "../../../routing/makeRouting.ts"
import { accepted, keyspaceIdOf, scopeOf } from "../safePoints.ts"

const savedSafePoint = "/tidb/store/gcworker/saved_safe_point"
/** The name prefix of the barriers that this library sets. `collectGarbage` may move these barriers, and no others. */
export const ownPrefix = "reefkv-keep-"

export interface GcState {
  /** The timestamp below which no read may begin. */
  readonly txnSafePoint: bigint
  readonly gcSafePoint: bigint
  /** The keyspace to which the state applies. It is only set for a keyspace with its own safe points. */
  readonly keyspaceScope?: pdpb.KeyspaceScope | undefined
}

const later = (a: bigint, b: bigint): bigint => (a > b ? a : b)

export class PdGc {
  private readonly routing: Routing
  private hasBarriers = true

  constructor(routing: Routing) {
    this.routing = routing
  }

  /** Reads a key from PD's etcd. If `end` is given, it reads the first key in `[key, end)`. */
  read(key: string, deadlineMs: number, end = ""): Effect.Effect<mvccpb.KeyValue | undefined, KvError> {
    const request = etcdserverpb.RangeRequest.create({ key: toBytes(key), rangeEnd: toBytes(end), limit: 1 })
    return Effect.map(
      callEtcdUntil(this.routing.pd, services.KV.methods.Range, request, deadlineMs),
      ({ kvs }) => kvs[0]
    )
  }

  readonly state = Effect.fnUntraced({ self: this }, function* (deadlineMs: number): Effect.fn.Return<
    GcState,
    KvError
  > {
    const { codec, pd } = this.routing
    if (this.hasBarriers) {
      const id = keyspaceIdOf(codec)
      const keyspaceScope = id === undefined ? undefined : scopeOf(id)
      const request = pdpb.GetGCStateRequest.create({ keyspaceScope, excludeGcBarriers: true })
      const reply = yield* pd.call(services.PD.methods.GetGCState, request, deadlineMs).pipe(
        Effect.flatMap(accepted),
        Effect.catchIf(isUnimplemented, () => Effect.undefined)
      )
      const found = reply?.gcState
      if (found !== undefined) return { ...found, keyspaceScope: found.isKeyspaceLevelGc ? keyspaceScope : undefined }
      this.hasBarriers = false
    }
    const saved = yield* this.saved(deadlineMs)
    // Consider the GC safe point too, because some programs advance it without saving a txn safe point.
    const gcSafePoint = yield* pd.gcSafePoint(deadlineMs)
    return { gcSafePoint, txnSafePoint: later(saved, gcSafePoint) }
  })

  private saved(deadlineMs: number): Effect.Effect<bigint, KvError> {
    return Effect.map(this.read(savedSafePoint, deadlineMs), (found) => BigInt(found ? toText(found.value) : 0))
  }

  /**
   * Sets a barrier that keeps the versions from `ts` on. If the safe point has passed `ts`, the barrier is set at the
   * safe point. Returns the barrier's timestamp.
   */
  readonly keep = Effect.fnUntraced(
    { self: this },
    function* (name: string, ts: bigint, ttlMs: number, deadlineMs: number): Effect.fn.Return<bigint, KvError> {
      const barrierId = ownPrefix + name
      const ttlSeconds = BigInt(Math.ceil(ttlMs / 1_000))
      let { keyspaceScope, txnSafePoint: least } = yield* this.state(deadlineMs)
      for (;;) {
        const barrierTs = later(ts, least)
        if (this.hasBarriers) {
          const request = { header: undefined, keyspaceScope, barrierId, barrierTs, ttlSeconds }
          const reply = yield* this.routing.pd.call(services.PD.methods.SetGCBarrier, request, deadlineMs)
          if (!reply.header?.error?.message) return barrierTs
          least = (yield* this.state(deadlineMs)).txnSafePoint
          if (least <= barrierTs) yield* accepted(reply)
        } else {
          least = (yield* this.setService(barrierId, barrierTs, ttlSeconds, deadlineMs)).minSafePoint
          if (least <= barrierTs) return barrierTs
        }
      }
    }
  )

  private setService(id: string, safePoint: bigint, ttl: bigint, deadlineMs: number) {
    const request = { header: undefined, serviceId: toBytes(id), ttl, safePoint }
    const reply = this.routing.pd.call(services.PD.methods.UpdateServiceGCSafePoint, request, deadlineMs)
    return Effect.flatMap(reply, accepted)
  }

  /**
   * Raises the txn safe point toward `target`, as far as the barriers allow. The result's `blocker` contains the name
   * of the lowest barrier.
   */
  readonly announce = Effect.fnUntraced(
    { self: this },
    function* (
      target: bigint,
      deadlineMs: number
    ): Effect.fn.Return<{ readonly ts: bigint; readonly blocker: string }, KvError> {
      const { keyspaceScope, txnSafePoint } = yield* this.state(deadlineMs)
      // PD refuses a lower target.
      if (target <= txnSafePoint) return { ts: txnSafePoint, blocker: "" }
      if (this.hasBarriers) {
        const request = { header: undefined, keyspaceScope, target }
        const reply = yield* this.routing.pd.call(services.PD.methods.AdvanceTxnSafePoint, request, deadlineMs)
        if (!reply.header?.error?.message) return { ts: reply.newTxnSafePoint, blocker: reply.blockerDescription }
        // The error does not matter if another collector has already passed the target.
        const ts = (yield* this.state(deadlineMs)).txnSafePoint
        if (ts < target) yield* accepted(reply)
        return { ts, blocker: "" }
      }
      const { minSafePoint: ts, serviceId } = yield* this.setService("gc_worker", target, 2n ** 63n - 1n, deadlineMs)
      if (ts > (yield* this.saved(deadlineMs))) {
        const request = etcdserverpb.PutRequest.create({ key: toBytes(savedSafePoint), value: toBytes(`${ts}`) })
        yield* callEtcdUntil(this.routing.pd, services.KV.methods.Put, request, deadlineMs)
      }
      return { ts, blocker: toText(serviceId) }
    }
  )

  /**
   * Advances the GC safe point, which lets the stores delete old versions. All locks of transactions below `target`
   * must be resolved first.
   */
  release({ keyspaceScope }: GcState, target: bigint, deadlineMs: number): Effect.Effect<void, KvError> {
    const { pd } = this.routing
    // Use PD's older method for the cluster's safe point. It does not fail if another collector has already passed the
    // target.
    if (keyspaceScope === undefined) return pd.advanceGcSafePoint(target, deadlineMs)
    const request = { header: undefined, keyspaceScope, target }
    return Effect.flatMap(pd.call(services.PD.methods.AdvanceGCSafePoint, request, deadlineMs), (reply) =>
      Effect.flatMap(this.state(deadlineMs), (now) => (now.gcSafePoint < target ? accepted(reply) : Effect.void))
    )
  }
}
