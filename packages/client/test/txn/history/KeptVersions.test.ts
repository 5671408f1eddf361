import { expect, test } from "bun:test"
import { KeptVersions } from "../../../src/txn/history/KeptVersions.ts"
import { at, hourMs, never, run, start } from "./fakePd.ts"

test("on ReefKV, the client leaves even an old timestamp to the stores", async () => {
  const t = start()
  t.kind.name = "ReefKV"
  const kept = new KeptVersions(t.routing)
  await run(kept.check(7n, 0, never))
  expect([kept.needsCheck(0), await run(kept.ofTikv(never)), t.calls]).toEqual([false, undefined, []])
})

test("on TiKV, concurrent readers share their barriers", async () => {
  const kept = new KeptVersions(start().routing)
  const [first, second] = await Promise.all([run(kept.ofTikv(never)), run(kept.ofTikv(never))])
  expect(first).toBeDefined()
  expect(second).toBe(first)
})

test.each([
  [0, 1],
  [1, 0]
])("a reader may hold versions for a day beyond the history: %d ms later it sets %d barriers", async (ms, barriers) => {
  const t = start()
  const ts = at(t.nowMs)
  t.nowMs += (5 + 24) * hourMs + ms
  await run(new KeptVersions(t.routing, 5 * hourMs).check(ts, 0, never))
  expect(t.barriers.size).toBe(barriers)
})
