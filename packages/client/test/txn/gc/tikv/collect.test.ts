import { describe, expect, test } from "bun:test"
import { toBytes, toText } from "../../../../src/contract/Bytes.ts"
import { ownPrefix } from "../../../../src/txn/history/tikv/PdGc.ts"
import { at, hourMs, start } from "../../history/fakePd.ts"
import { withLocks } from "../lockedStore.ts"

describe("an explicit collection", () => {
  test.each([
    [1_499, [1_500]],
    [1_500, []]
  ])("with a history of %d ms gives readers without a barrier %p ms to notice", async (historyMs, sleeps) => {
    const t = start()
    await t.collect(historyMs)
    expect([t.sleeps, t.gcSafePoint]).toEqual([sleeps, at(t.nowMs - historyMs)])
  })

  test.each([
    ["another service", "backup", 5n],
    ["a reader at the target", `${ownPrefix}reads-1`, at(9 * hourMs)]
  ])("neither moves nor waits for the barrier of %s", async (_whose, name, ts) => {
    const t = start(false)
    t.barriers.set(name, ts)
    expect([await t.collect(hourMs), t.sleeps, [...t.barriers.keys()]]).toEqual([ts, [], [name, "gc_worker"]])
  })

  test("gives up after it has moved 2,048 barriers", async () => {
    const t = start()
    t.answers.AdvanceTxnSafePoint = () => ({
      newTxnSafePoint: 0n,
      blockerDescription: `${ownPrefix}${t.barriers.size}`
    })
    expect([await t.collect(hourMs), t.barriers.size]).toEqual([0n, 2_048])
  })
})

describe("a round of the background collection", () => {
  /** Each of the three regions takes a whole slice of time. */
  const slow = () => {
    const t = withLocks([..."abc"].map(toBytes), ["b", "c"])
    t.store.onScan = () => {
      t.nowMs += 1_000
    }
    return t
  }

  test("scans nothing while a barrier holds the safe point where it is", async () => {
    const t = start()
    t.barriers.set("backup", 5n)
    t.nowMs += await t.round()
    await t.round()
    expect([t.gcSafePoint, t.scans]).toEqual([5n, 1])
  })

  test("is continued by another process, from its last saved key and to the same safe point", async () => {
    const t = slow()
    t.store.scanReplies.push(undefined, { error: { abort: "not today" } })
    await expect(t.round()).rejects.toThrow("not today")
    const waitMs = await t.round()
    expect([waitMs, t.gcSafePoint]).toEqual([4_000, 0n])
    t.nowMs += waitMs
    expect([await t.round(), t.gcSafePoint, t.store.locks.size]).toEqual([360_000, at(9 * hourMs), 0])
    expect(t.store.scanned).toEqual(["", "b", "b", "c"])
  })

  test("stops when another process has taken it over", async () => {
    const t = slow()
    const { Txn } = t.answers
    const isProgress = ({ success }) => "from" in JSON.parse(toText(success[0].request.value.value))
    t.answers.Txn = (request) => (isProgress(request) ? { succeeded: false } : Txn(request))
    expect([await t.round(), t.gcSafePoint, t.store.scanned]).toEqual([5_000, 0n, [""]])
  })
})
