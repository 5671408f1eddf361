/**
 * PD's safe points. They move only on request, and ReefKV never learns of them, so it collects nothing.
 * Source: pd `server/gc_service.go`; `pkg/gc/gc_state_manager.go`, `CompatibleUpdateServiceGCSafePoint` and the two `advance` functions.
 */
import { pdpb, physicalMsOf } from "@reefkv/wire"
import { type Behaviour, goError, type OnCall } from "./Behaviour.ts"

const forever = 2n ** 63n - 1n
const headerOf = ({ header }: { readonly header: pdpb.RequestHeader | undefined }) =>
  pdpb.ResponseHeader.create({ clusterId: header?.clusterId })

export const safePoints: Behaviour<{
  readonly safePoints: () => { readonly txn: bigint; readonly gc: bigint; readonly services: ReadonlyArray<string> }
}> = (tikv) => {
  let txnSafePoint = 0n
  const barriers = new Map<string, { readonly ts: bigint; readonly endMs: number }>()

  const advance = (target: bigint, nowMs: number): string => {
    if (target < txnSafePoint) {
      throw goError(
        `[PD:gc:ErrDecreasingTxnSafePoint]trying to update txn safe point to a smaller value, current value: ${txnSafePoint}, given: ${target}`
      )
    }
    let lowest = { id: "gc_worker", ts: target }
    for (const [id, { endMs, ts }] of barriers) {
      if (endMs < nowMs) barriers.delete(id)
      else if (ts < lowest.ts) lowest = { id, ts }
    }
    if (lowest.ts > txnSafePoint) txnSafePoint = lowest.ts
    return lowest.id
  }
  const notImitated: OnCall<object, never> = (_request, _next, { method }) => {
    throw tikv.forbid(`the front does not imitate ${method.name}`)
  }
  return {
    hooks: { safePoints: () => ({ txn: txnSafePoint, gc: tikv.gcSafePoint, services: [...barriers.keys()] }) },
    calls: {
      GetGCSafePoint: (request) =>
        pdpb.GetGCSafePointResponse.create({ header: headerOf(request), safePoint: tikv.gcSafePoint }),
      UpdateGCSafePoint: (request) => {
        const { safePoint } = request
        if (safePoint > txnSafePoint) {
          throw goError(
            `[PD:gc:ErrGCSafePointExceedsTxnSafePoint]trying to update GC safe point to a too large value that exceeds the txn safe point, current value: ${tikv.gcSafePoint}, given: ${safePoint}, current txn safe point: ${txnSafePoint}`
          )
        }
        if (safePoint > tikv.gcSafePoint) tikv.gcSafePoint = safePoint
        return pdpb.UpdateGCSafePointResponse.create({ header: headerOf(request), newSafePoint: tikv.gcSafePoint })
      },
      UpdateServiceGCSafePoint: async (request) => {
        const { safePoint, ttl } = request
        const id = Buffer.from(request.serviceId).toString()
        const nowMs = physicalMsOf(await tikv.timestamp())
        let lowestId = "gc_worker"
        if (id === "gc_worker") {
          if (ttl !== forever) throw goError("TTL of gc_worker's service safe point must be infinity")
          lowestId = advance(safePoint, nowMs)
        } else if (ttl <= 0n) barriers.delete(id)
        // A service learns only from `minSafePoint` that it came too late.
        else if (safePoint >= txnSafePoint) barriers.set(id, { ts: safePoint, endMs: nowMs + Number(ttl) * 1_000 })
        return pdpb.UpdateServiceGCSafePointResponse.create({
          header: headerOf(request),
          serviceId: Buffer.from(lowestId),
          ttl: forever - BigInt(Math.floor(nowMs / 1_000)),
          minSafePoint: txnSafePoint
        })
      },
      // They would reach ReefKV's own safe points.
      AdvanceGCSafePoint: notImitated,
      AdvanceTxnSafePoint: notImitated,
      SetGCBarrier: notImitated,
      SetGlobalGCBarrier: notImitated,
      GetGCState: notImitated,
      GetAllKeyspacesGCStates: notImitated
    }
  }
}
