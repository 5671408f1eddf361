/** When the client asks PD about its safe points, on virtual time. client/test/tikv/tikvHistory.system.test.ts has the results. */
import { expect, test } from "bun:test"
import { composeTimestamp, EMPTY, makeKeyCodec } from "@reefkv/wire"
import { Duration, Effect } from "effect"
import { collectNow } from "../../src/txn/gc/tikv/collect.ts"
import { trustedMs } from "../../src/txn/history/safePoints.ts"
import { barrierMs, ReadBarriers } from "../../src/txn/history/tikv/ReadBarriers.ts"

const minuteMs = 60_000
const dayMs = 24 * 60 * minuteMs
const at = (ms: number) => composeTimestamp(ms, 0)

/** PD's main branch, and a store without locks. */
const start = () => {
  const t = { nowMs: 10 * dayMs, txnSafePoint: 0n, releasedMs: 0, barriers: new Map() }
  const answers = {
    Range: () => ({ kvs: [] }),
    GetGCState: () => ({ gcState: { txnSafePoint: t.txnSafePoint, gcSafePoint: 0n } }),
    SetGCBarrier: ({ barrierId, barrierTs, ttlSeconds }) => {
      t.barriers.set(barrierId, { ts: barrierTs, endMs: t.nowMs + Number(ttlSeconds) * 1_000 })
      return {}
    },
    AdvanceTxnSafePoint: ({ target }) => {
      const [id = "", blocker] = [...t.barriers].find(([, { ts }]) => ts < target) ?? []
      t.txnSafePoint = blocker?.ts ?? target
      return { newTxnSafePoint: t.txnSafePoint, blockerDescription: id }
    }
  }
  const timestamp = () => Effect.sync(() => at(t.nowMs))
  const call = ({ name }, request) => Effect.sync(() => answers[name](request))
  const routing = {
    codec: makeKeyCodec("V1", "txn"),
    pd: { timestamp, call, advanceGcSafePoint: () => Effect.sync(() => (t.releasedMs = t.nowMs)) },
    runner: {
      nowMs: () => t.nowMs,
      clock: { sleep: (time) => Effect.sync(() => (t.nowMs += Duration.toMillis(time))) },
      runUntil: () => Effect.succeed({ region: { end: EMPTY }, reply: { value: { locks: [] } } })
    }
  }
  const parts = { routing, timestamp }
  const reads = new ReadBarriers(routing)
  return Object.assign(t, {
    /** The code of the failure. */
    check: (ts: bigint) =>
      Effect.runPromise(reads.check(ts, Number.POSITIVE_INFINITY)).catch((error) => error.code ?? error),
    collect: (historyMs: number) =>
      Effect.runPromise(collectNow(parts, () => parts, historyMs, Number.POSITIVE_INFINITY))
  })
}

test("a reader renews its barrier before that expires", async () => {
  const t = start()
  const ts = at(t.nowMs)
  for (let minute = 0; minute < 60; minute++) {
    expect(await t.check(ts)).toBeUndefined()
    t.nowMs += minuteMs
    expect([...t.barriers.values()]).toEqual([{ ts, endMs: t.nowMs + barrierMs - minuteMs }])
  }
})

test("a reader that is too old for a barrier asks PD after each read", async () => {
  const t = start()
  const ts = at(t.nowMs - 2 * dayMs)
  expect([await t.check(ts), t.barriers.size]).toEqual([undefined, 0])
  t.txnSafePoint = ts + 1n
  t.nowMs++
  expect(await t.check(ts)).toBe("history-collected")
})

test("a collection that passes a barrier lets the stores delete only after its reader has noticed", async () => {
  const t = start()
  const ts = at(t.nowMs - 5 * minuteMs)
  expect(await t.check(ts)).toBeUndefined()
  const checkedMs = t.nowMs
  expect(await t.collect(minuteMs)).toBe(at(checkedMs - minuteMs))
  expect(t.releasedMs).toBeGreaterThan(checkedMs + trustedMs)
  expect(await t.check(ts)).toBe("history-collected")
})
