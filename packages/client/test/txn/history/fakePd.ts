/** The safe points, barriers and etcd keys of an older or a newer PD, in memory. */
import { composeTimestamp, EMPTY, makeKeyCodec } from "@reefkv/wire"
import { Duration, Effect } from "effect"
import { toBytes, toText } from "../../../src/contract/Bytes.ts"
import { collectIfDue, collectNow } from "../../../src/txn/gc/tikv/collect.ts"
import { PdGc } from "../../../src/txn/history/tikv/PdGc.ts"

export const never = Number.POSITIVE_INFINITY
export const hourMs = 3_600_000
export const at = (ms: number) => composeTimestamp(ms, 0)
export const run = Effect.runPromise
export const refusal = { header: { error: { message: "too low" } } }

/** A PD, and a store without locks. Without `hasBarriers`, PD has only service safe points. */
export const start = (hasBarriers = true, codec = makeKeyCodec("V1", "txn")) => {
  const t = { nowMs: 10 * hourMs, txnSafePoint: 0n, gcSafePoint: 0n, isKeyspaceLevelGc: false, scans: 0 }
  const [etcd, barriers, calls] = [new Map(), new Map<string, bigint>(), [] as Array<string>]
  const sleeps: Array<number> = []
  const lowest = () => [...barriers].sort((a, b) => Number(a[1] - b[1]))[0]
  const put = ({ key, value }) => {
    const modRevision = (etcd.get(toText(key))?.modRevision ?? 0) + 1
    etcd.set(toText(key), { value, modRevision })
    return { header: { revision: modRevision }, succeeded: true }
  }
  const answers = {
    Range: ({ key }) => ({ kvs: etcd.has(toText(key)) ? [etcd.get(toText(key))] : [] }),
    Put: put,
    Txn: ({ compare: [{ key, targetUnion }], success }) =>
      Number(targetUnion.value) === (etcd.get(toText(key))?.modRevision ?? 0) ? put(success[0].request.value) : {},
    GetGCState: () => ({ gcState: hasBarriers ? { ...t } : undefined }),
    SetGCBarrier: ({ barrierId, barrierTs }) =>
      barrierTs < t.txnSafePoint ? refusal : barriers.set(barrierId, barrierTs),
    AdvanceTxnSafePoint: ({ target }) => {
      if (target < t.txnSafePoint) return refusal
      const [id, ts] = lowest()?.[1] < target ? lowest() : ["", target]
      t.txnSafePoint = ts
      return { newTxnSafePoint: ts, blockerDescription: id }
    },
    AdvanceGCSafePoint: ({ target }) => (target < t.gcSafePoint ? refusal : Object.assign(t, { gcSafePoint: target })),
    UpdateServiceGCSafePoint: ({ safePoint, serviceId }) => {
      if (!(safePoint < lowest()?.[1])) barriers.set(toText(serviceId), safePoint)
      return { minSafePoint: lowest()[1], serviceId: toBytes(lowest()[0]) }
    }
  }
  const timestamp = () => Effect.sync(() => calls.push("timestamp") && at(t.nowMs))
  const kind = { name: "TiKV" }
  const pd = {
    servers: { known: () => kind, learn: () => Effect.succeed(kind) },
    timestamp,
    call: ({ name }, request) => Effect.sync(() => calls.push(name) && answers[name](request)),
    gcSafePoint: () => Effect.sync(() => t.gcSafePoint),
    advanceGcSafePoint: (ts: bigint) => Effect.sync(() => (t.gcSafePoint = ts))
  }
  const runner = {
    nowMs: () => t.nowMs,
    clock: { sleep: (time) => Effect.sync(() => sleeps.push(Duration.toMillis(time))) },
    runUntil: () => Effect.sync(() => ++t.scans && { region: { end: EMPTY }, reply: { value: { locks: [] } } })
  }
  const routing = { codec, pd, runner, settings: { timeoutMs: 1_000 } }
  const parts = { routing, timestamp }
  return Object.assign(t, {
    answers,
    barriers,
    calls,
    etcd,
    kind,
    parts,
    routing,
    sleeps,
    gc: new PdGc(routing),
    collect: (historyMs: number) => run(collectNow(parts, () => parts, historyMs, never)),
    round: () => run(collectIfDue(parts, () => parts, hourMs))
  })
}
