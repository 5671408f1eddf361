/** What happens when another collector moves the safe points at the same time. */
import { expect, test } from "bun:test"
import { makeKeyCodec } from "@reefkv/wire"
import { never, refusal, run, start } from "../fakePd.ts"

test("a barrier that the safe point has just passed is set again, at the safe point", async () => {
  const t = start()
  const { SetGCBarrier } = t.answers
  t.answers.SetGCBarrier = (request) => {
    t.txnSafePoint = 50n
    return SetGCBarrier(request)
  }
  expect([await run(t.gc.keep("a", 7n, 1, never)), [...t.barriers.values()]]).toEqual([50n, [50n]])
})

test("a barrier that PD refuses exactly at the safe point is not tried again", async () => {
  const t = start()
  const replies = [refusal, {}]
  t.txnSafePoint = 7n
  t.answers.SetGCBarrier = () => replies.shift()
  await expect(run(t.gc.keep("a", 7n, 1, never))).rejects.toThrow("too low")
})

test.each([true, false])("a target that is already reached is not announced: barriers %p", async (hasBarriers) => {
  const t = start(hasBarriers)
  await run(t.gc.announce(50n, never))
  t.calls.length = 0
  for (const target of [49n, 50n]) expect(await run(t.gc.announce(target, never))).toEqual({ ts: 50n, blocker: "" })
  expect(t.calls).toEqual(Array(2).fill(hasBarriers ? "GetGCState" : "Range"))
})

test("an older PD's saved safe point is written only when it rises", async () => {
  const t = start(false)
  t.barriers.set("backup", 5n)
  for (const target of [50n, 60n])
    expect(await run(t.gc.announce(target, never))).toEqual({ ts: 5n, blocker: "backup" })
  expect(t.calls.filter((name) => name === "Put")).toHaveLength(1)
})

test("a keyspace's release fails only if its safe point stays below the target", async () => {
  const t = start(true, makeKeyCodec("V2", "txn", 3))
  t.isKeyspaceLevelGc = true
  const state = await run(t.gc.state(never))
  await run(t.gc.release(state, 7n, never))
  expect([t.gcSafePoint, t.calls]).toEqual([7n, expect.arrayContaining(["AdvanceGCSafePoint"])])
  t.answers.AdvanceGCSafePoint = () => refusal
  for (const target of [6n, 7n]) await run(t.gc.release(state, target, never))
  await expect(run(t.gc.release(state, 8n, never))).rejects.toThrow("too low")
})
