/** The client's use of the safe points of an older and a newer PD, and its checks of a timestamp. */
import { describe, expect, test } from "bun:test"
import { EMPTY, makeKeyCodec, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { toBytes } from "../../src/contract/Bytes.ts"
import { KvError } from "../../src/contract/KvError.ts"
import { endTransactionsBefore } from "../../src/txn/gc/collectGarbage.ts"
import { makeCheckGiven } from "../../src/txn/history/checkGiven.ts"
import { HistoryStart } from "../../src/txn/history/HistoryStart.ts"
import { Holds, holdEveryMs, someKey } from "../../src/txn/history/Holds.ts"
import { KeptVersions } from "../../src/txn/history/KeptVersions.ts"
import { ownSafePoints, trustedMs } from "../../src/txn/history/safePoints.ts"
import { ReadBarriers } from "../../src/txn/history/tikv/ReadBarriers.ts"
import { at, hourMs, never, refusal, run, start } from "./history/fakePd.ts"

describe.each([true, false])("a PD with barriers: %p", (hasBarriers) => {
  test("a collection resolves the locks, and advances both safe points once", async () => {
    const t = start(hasBarriers)
    const ts = at(9 * hourMs)
    expect([await t.collect(hourMs), await t.collect(hourMs), await t.collect(2 * hourMs)]).toEqual([ts, ts, ts])
    expect([t.gcSafePoint, t.scans]).toEqual([ts, 1])
  })

  test("a collection stops at the barrier of another service", async () => {
    const t = start(hasBarriers)
    t.barriers.set("backup", 5n)
    expect([await t.collect(hourMs), t.gcSafePoint, t.barriers.get("backup")]).toEqual([5n, 5n, 5n])
  })

  test("readers learn an announced safe point, and a barrier below it is set at the safe point", async () => {
    const t = start(hasBarriers)
    await run(t.gc.announce(50n, never))
    expect(await run(t.gc.state(never))).toMatchObject({ txnSafePoint: 50n, gcSafePoint: 0n })
    expect([await run(t.gc.keep("a", 7n, 1, never)), await run(t.gc.keep("b", 70n, 1, never))]).toEqual([50n, 70n])
    expect(t.calls.filter((name) => name === "GetGCState").length === 1).toBe(!hasBarriers)
  })

  test("a round of the background collection runs only when it is due", async () => {
    const t = start(hasBarriers)
    const waitMs = await t.round()
    expect([waitMs, t.gcSafePoint, t.scans]).toEqual([360_000, at(9 * hourMs), 1])
    expect(t.barriers.get(`reefkv-keep-history-${hourMs}`)).toBe(at(9 * hourMs))
    t.nowMs += waitMs - 10_000
    expect([await t.round(), t.scans]).toEqual([10_000, 1])
    t.nowMs += 10_000
    await t.round()
    expect(t.gcSafePoint).toBe(at(9 * hourMs + waitMs))
  })
})

test("of two processes, only the first to claim a round runs it", async () => {
  const t = start()
  t.answers.Txn = () => ({ succeeded: false })
  expect([await t.round(), t.scans]).toEqual([5_000, 0])
})

test("nothing is collected in the cluster of a TiDB", async () => {
  const t = start()
  t.etcd.set("/tidb/ddl/global_schema_version", {})
  await expect(t.collect(hourMs)).rejects.toThrow("a TiDB collects")
  t.etcd.set("/tidb/server/minstartts/", {})
  await t.round()
  expect([await t.collect(hourMs), t.scans]).toEqual([0n, 0])
})

test("a refusal of PD is reported, unless another collector has passed the target", async () => {
  const t = start()
  t.answers.SetGCBarrier = t.answers.AdvanceTxnSafePoint = () => refusal
  await expect(run(t.gc.keep("a", 7n, 1, never))).rejects.toThrow("too low")
  await expect(run(t.gc.announce(7n, never))).rejects.toThrow("too low")
  t.answers.AdvanceTxnSafePoint = () => Object.assign(t, { txnSafePoint: 7n }) && refusal
  expect((await run(t.gc.announce(7n, never))).ts).toBe(7n)
})

test("a keyspace's own safe point is advanced only by a higher target", async () => {
  const t = start(true, makeKeyCodec("V2", "txn", 3))
  expect(await run(ownSafePoints(t.routing, never))).toBeUndefined()
  Object.assign(t, { isKeyspaceLevelGc: true, txnSafePoint: 7n })
  const own = await run(ownSafePoints(t.routing, never))
  t.calls.length = 0
  for (const target of [6n, 7n]) expect(await run(own.advanceTxnSafePoint(target, never))).toBe(7n)
  expect([await run(own.advanceTxnSafePoint(8n, never)), t.calls]).toEqual([8n, ["AdvanceTxnSafePoint"]])
})

test("the cluster's collection passes over the locks of a keyspace with its own safe points", async () => {
  const t = start(true, makeKeyCodec("V2", "txn", 3))
  t.isKeyspaceLevelGc = true
  const replies = [[{ key: t.routing.codec.encodeKey(toBytes("a")) }], []]
  t.routing.runner.runUntil = () =>
    Effect.sync(() => ({ region: { end: EMPTY }, reply: { value: { locks: replies.shift() } } }))
  await run(endTransactionsBefore(t.parts, 7n, never, { sparesOwnGc: true }))
  expect([replies, t.calls]).toEqual([[], ["GetGCState"]])
})

test("on TiKV, a timestamp is compared with the safe point only once it is no longer new", async () => {
  const t = start()
  const [kept, ts] = [new KeptVersions(t.routing), at(t.nowMs)]
  t.txnSafePoint = ts + 1n
  await run(kept.check(ts, t.nowMs - trustedMs + 1, never))
  expect(t.calls).toEqual([])
  await expect(run(kept.check(ts, t.nowMs - trustedMs, never))).rejects.toThrow("garbage collected")
})

test("a reader with a barrier trusts PD's answer for a second", async () => {
  const t = start()
  const [reads, ts] = [new ReadBarriers(t.routing), at(t.nowMs)]
  const callsAfter = async (ms: number) => {
    t.nowMs += ms
    await run(reads.check(ts, never))
    return t.calls.splice(0)
  }
  await callsAfter(0)
  expect([await callsAfter(trustedMs), await callsAfter(1)]).toEqual([[], ["GetGCState"]])
})

test("on TiKV, a given timestamp may be the present or the maximum, and PD is asked only about a new one", async () => {
  const t = start()
  const [check, now] = [makeCheckGiven(t.routing, { check: () => Effect.void }), at(t.nowMs)]
  for (const ts of [now, now, 0n, TIMESTAMP_MAX]) await run(check(ts, never))
  expect(t.calls).toEqual(["timestamp"])
  await expect(run(check(now + 1n, never))).rejects.toThrow("in the future")
})

test("the start of the history is cached, and outlasts an outage of the scheduler", async () => {
  const t = start()
  const deadlines: Array<number> = []
  const down = Effect.fail(new KvError({ reason: "unavailable", message: "down" }))
  let answer = down
  t.routing.pd.call = (_method, _request, deadlineMs) => deadlines.push(deadlineMs - t.nowMs) && answer
  const history = new HistoryStart(t.routing)
  const check = (ts: bigint) => run(history.check("snapshot", ts, never)).catch(({ reason }) => reason)
  expect(await check(7n)).toBe("unavailable")
  answer = Effect.succeed({ records: [{ text: "7" }] })
  expect([await check(7n), await check(6n)]).toEqual([undefined, "too-old"])
  answer = down
  t.nowMs += 1_000
  expect([await check(7n), await check(6n), deadlines]).toEqual([undefined, "too-old", [never, never, 250]])
})

test("on TiKV, a hold sets a barrier", async () => {
  const t = start()
  const ts = at(t.nowMs)
  const kept = new KeptVersions(t.routing)
  await run(kept.ofTikv(never))
  const holds = new Holds(t.routing, kept)
  holds.add({ held: () => ({ ts, key: someKey }) })
  await Effect.forkChild(holds.run(), { startImmediately: true }).pipe(
    Effect.andThen(TestClock.adjust(holdEveryMs)),
    Effect.andThen(Effect.promise(() => new Promise(setImmediate))),
    Effect.provide(TestClock.layer()),
    run
  )
  expect([...t.barriers.values()]).toEqual([ts])
})

test("a reader exactly at the safe point notices when the safe point moves on", async () => {
  const t = start()
  const [reads, ts] = [new ReadBarriers(t.routing), at(t.nowMs)]
  t.txnSafePoint = ts
  await run(reads.check(ts, never))
  t.txnSafePoint++
  t.nowMs += trustedMs + 1
  await expect(run(reads.check(ts, never))).rejects.toThrow("garbage collected")
})

test("the default keyspace has the cluster's safe points, without a question to PD", async () => {
  const t = start(true, makeKeyCodec("V2", "txn"))
  expect([await run(ownSafePoints(t.routing, never)), t.calls]).toEqual([undefined, []])
})
