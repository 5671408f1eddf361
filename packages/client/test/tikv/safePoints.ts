/**
 * PD's safe points. They move only on request, and ReefKV never learns of them, so it collects nothing.
 * Source: pd `server/gc_service.go` and `pkg/gc/gc_state_manager.go`; of v8.5.7 `pkg/gc/safepoint.go`.
 */
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { etcdserverpb, mvccpb, pdpb, physicalMsOf } from "@reefkv/wire"
import { type Behaviour, goError, type OnCall } from "./Behaviour.ts"

const forever = 2n ** 63n - 1n
const savedKey = "/tidb/store/gcworker/saved_safe_point"
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString()
const headerOf = ({ header }: { readonly header: pdpb.RequestHeader | undefined }, message?: string) =>
  pdpb.ResponseHeader.create({
    clusterId: header?.clusterId,
    error: message === undefined ? undefined : { type: pdpb.ErrorType.UNKNOWN, message }
  })

interface Scope {
  /** For PD 8.5 it is only the etcd key, which its clients write. */
  txn: bigint
  gcSafePoint: bigint
  readonly barriers: Map<string, { readonly ts: bigint; readonly endMs: number }>
}

const lowestIn = ({ barriers }: Scope, first: { id: string; ts: bigint }, nowMs: number) => {
  let lowest = first
  for (const [id, { endMs, ts }] of barriers) {
    if (endMs < nowMs) barriers.delete(id)
    else if (ts < lowest.ts) lowest = { id, ts }
  }
  return lowest
}

const advanceTxn = (scope: Scope, target: bigint, nowMs: number): string => {
  if (target < scope.txn) {
    throw goError(
      `[PD:gc:ErrDecreasingTxnSafePoint]trying to update txn safe point to a smaller value, current value: ${scope.txn}, given: ${target}`
    )
  }
  const lowest = lowestIn(scope, { id: "gc_worker", ts: target }, nowMs)
  if (lowest.ts > scope.txn) scope.txn = lowest.ts
  return lowest.id
}

const checkGcTarget = (scope: Scope, target: bigint): void => {
  if (target <= scope.txn) return
  throw goError(
    `[PD:gc:ErrGCSafePointExceedsTxnSafePoint]trying to update GC safe point to a too large value that exceeds the txn safe point, current value: ${scope.gcSafePoint}, given: ${target}, current txn safe point: ${scope.txn}`
  )
}

export const safePoints: Behaviour<{
  readonly safePoints: (keyspaceId?: number) => {
    readonly txn: bigint
    readonly gc: bigint
    readonly services: ReadonlyArray<string>
  }
  /** From now on it answers as PD 7.5 and 8.5 do. Before, it is PD's main branch. */
  readonly beReleasedPd: () => void
  /** As `gc_management_type` `keyspace_level`. */
  readonly giveOwnSafePoints: (keyspaceId: number) => void
}> = (tikv) => {
  const cluster: Scope = {
    txn: 0n,
    barriers: new Map(),
    get gcSafePoint() {
      return tikv.gcSafePoint
    },
    set gcSafePoint(ts) {
      tikv.gcSafePoint = ts
    }
  }
  const keyspaces = new Map<number | undefined, Scope>()
  let isReleased = false
  /** The service safe point `gc_worker` of a released PD. */
  let gcWorker = 0n
  const now = async () => physicalMsOf(await tikv.timestamp())

  /** A method of the main branch, which puts its errors into the header. Only a `userApi` accepts every keyspace. */
  const ofMain =
    (answer: (request, scope: Scope, nowMs: number) => object, userApi = false) =>
    async (request, _next, { method }) => {
      if (isReleased) throw new GrpcError({ code: GrpcCode.unimplemented, message: `unknown method ${method.name}` })
      const nowMs = await now()
      const id = request.keyspaceScope?.keyspace?.value
      try {
        if (id !== undefined && !keyspaces.has(id) && !userApi) throw goError("[PD:gc:ErrGCOnInvalidKeyspace]")
        return method.response.create({
          header: headerOf(request),
          ...answer(request, keyspaces.get(id) ?? cluster, nowMs)
        })
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error
        return method.response.create({ header: headerOf(request, error.message) })
      }
    }
  const notImitated: OnCall<object, never> = (_request, _next, { method }) => {
    throw tikv.forbid(`the front does not imitate ${method.name}`)
  }
  return {
    hooks: {
      safePoints: (keyspaceId) => {
        const { barriers, gcSafePoint, txn } = keyspaces.get(keyspaceId) ?? cluster
        return { txn, gc: gcSafePoint, services: [...barriers.keys()] }
      },
      beReleasedPd: () => {
        isReleased = true
      },
      giveOwnSafePoints: (id) => void keyspaces.set(id, { txn: 0n, gcSafePoint: 0n, barriers: new Map() })
    },
    calls: {
      GetGCSafePoint: (request) =>
        pdpb.GetGCSafePointResponse.create({ header: headerOf(request), safePoint: tikv.gcSafePoint }),
      UpdateGCSafePoint: (request) => {
        const { safePoint } = request
        if (!isReleased) checkGcTarget(cluster, safePoint)
        if (safePoint > tikv.gcSafePoint) tikv.gcSafePoint = safePoint
        return pdpb.UpdateGCSafePointResponse.create({ header: headerOf(request), newSafePoint: tikv.gcSafePoint })
      },
      UpdateServiceGCSafePoint: async (request) => {
        const { safePoint, ttl } = request
        const id = textOf(request.serviceId)
        const nowMs = await now()
        const least = () =>
          isReleased
            ? lowestIn(cluster, { id: "gc_worker", ts: gcWorker }, nowMs)
            : { id: "gc_worker", ts: cluster.txn }
        let blocker: string | undefined
        if (id === "gc_worker") {
          if (ttl !== forever) throw goError("TTL of gc_worker's service safe point must be infinity")
          if (!isReleased) blocker = advanceTxn(cluster, safePoint, nowMs)
          else if (safePoint >= least().ts) gcWorker = safePoint
        } else if (ttl <= 0n) cluster.barriers.delete(id)
        // A service learns only from `minSafePoint` that it came too late.
        else if (safePoint >= least().ts)
          cluster.barriers.set(id, { ts: safePoint, endMs: nowMs + Number(ttl) * 1_000 })
        return pdpb.UpdateServiceGCSafePointResponse.create({
          header: headerOf(request),
          serviceId: Buffer.from(blocker ?? least().id),
          ttl: forever - BigInt(Math.floor(nowMs / 1_000)),
          minSafePoint: least().ts
        })
      },
      GetGCState: ofMain(
        (_, scope) => ({
          gcState: pdpb.GCState.create({
            isKeyspaceLevelGc: scope !== cluster,
            txnSafePoint: scope.txn,
            gcSafePoint: scope.gcSafePoint
          })
        }),
        true
      ),
      SetGCBarrier: ofMain(({ barrierId, barrierTs, ttlSeconds }, scope, nowMs) => {
        if (barrierTs < scope.txn) throw goError("[PD:gc:ErrGCBarrierTSBehindTxnSafePoint]")
        scope.barriers.set(barrierId, { ts: barrierTs, endMs: nowMs + Number(ttlSeconds) * 1_000 })
        return {}
      }, true),
      AdvanceTxnSafePoint: ofMain(({ target }, scope, nowMs) => {
        const id = advanceTxn(scope, target, nowMs)
        return {
          newTxnSafePoint: scope.txn,
          blockerDescription: id === "gc_worker" ? "" : `GCBarrier { BarrierID: "${id}", BarrierTS: ${scope.txn} }`
        }
      }),
      AdvanceGCSafePoint: ofMain(({ target }, scope) => {
        if (target < scope.gcSafePoint) throw goError("[PD:gc:ErrDecreasingGCSafePoint]")
        checkGcTarget(scope, target)
        scope.gcSafePoint = target
        return { newGcSafePoint: target }
      }),
      // They would reach ReefKV's own safe points.
      SetGlobalGCBarrier: notImitated,
      GetAllKeyspacesGCStates: notImitated,
      Range: (request, next) => {
        if (textOf(request.key) !== savedKey) return next(request)
        const saved = mvccpb.KeyValue.create({ key: request.key, value: Buffer.from(`${cluster.txn}`) })
        return etcdserverpb.RangeResponse.create({ kvs: cluster.txn === 0n ? [] : [saved] })
      },
      Put: (request, next) => {
        if (textOf(request.key) !== savedKey) return next(request)
        cluster.txn = BigInt(textOf(request.value))
        return etcdserverpb.PutResponse.create()
      }
    }
  }
}
