import { expect, test } from "bun:test"
import { Effect, Scope } from "effect"
import { KvError } from "../../../src/contract/KvError.ts"
import { makeCollector, OnFailure } from "../../../src/txn/gc/makeCollector.ts"
import { at, hourMs, never, start } from "../history/fakePd.ts"
import { SteppedTime } from "../SteppedTime.ts"

const minuteMs = 60_000
const intervalMs = 6 * minuteMs
const down = Effect.fail(new KvError({ reason: "unavailable", message: "down" }))

const collecting = async (historyMs: number | undefined, prepare = (_t) => {}) => {
  const [t, time, warnings, finishing] = [start(), new SteppedTime(), [], []]
  time.nowMs = t.nowMs
  Object.defineProperty(t, "nowMs", { get: () => time.nowMs })
  t.routing.formKnown = () => Effect.void
  t.routing.pd.advanceTxnSafePoint = Effect.succeed
  t.parts.finish = (work) => finishing.push(time.fork(work))
  prepare(t)
  const collect = await makeCollector(t.parts, () => t.parts, historyMs).pipe(
    Effect.provideService(OnFailure, (work, { message }) => warnings.push(`${work}: ${message}`)),
    Effect.provideService(Scope.Scope, Scope.makeUnsafe()),
    time.run
  )
  // The first round imports a module, which virtual time does not wait for.
  await Promise.all(finishing.map((fiber) => new Promise((resolve) => fiber.addObserver(resolve))))
  return Object.assign(t, { time, warnings, collect: () => time.run(collect(hourMs, never)) })
}

test("a closing client waits for the first round, and further rounds follow at their interval", async () => {
  const t = await collecting(hourMs)
  expect(t.gcSafePoint).toBe(at(9 * hourMs))
  t.calls.length = 0
  await t.time.advance(intervalMs - 1)
  expect(t.calls).toEqual([])
  await t.time.advance(intervalMs + 1)
  expect([t.gcSafePoint, t.scans]).toEqual([at(9 * hourMs + 2 * intervalMs), 3])
})

test.each([
  ["without the option", undefined, "TiKV"],
  ["on ReefKV", hourMs, "ReefKV"]
])("nothing runs in the background %s", async (_when, historyMs, name) => {
  const t = await collecting(historyMs, ({ kind }) => Object.assign(kind, { name }))
  await t.time.advance(hourMs)
  expect([t.calls, t.time.sleepers.size]).toEqual([[], 0])
})

test.each([
  ["with a warning", (pd) => [pd, "call"], ["collecting old versions on TiKV: down"]],
  ["silently while the kind of the cluster is unknown", (pd) => [pd.servers, "learn"], []]
])("a failed round is retried after a minute, %s", async (_how, methodOf, warnings) => {
  const t = await collecting(hourMs, ({ routing }) => {
    const [owner, name] = methodOf(routing.pd)
    const healthy = owner[name]
    owner[name] = () => {
      owner[name] = healthy
      return down
    }
  })
  await t.time.advance(minuteMs - 1)
  expect([t.scans, t.warnings]).toEqual([0, warnings])
  await t.time.advance(1)
  expect([t.scans, t.warnings]).toEqual([1, warnings])
})

test.each([
  ["TiKV", 5n],
  ["ReefKV", at(9 * hourMs)]
])("an explicit collection on %s uses that cluster's own safe points", async (name, safePoint) => {
  const t = await collecting(undefined, ({ kind }) => Object.assign(kind, { name }))
  t.barriers.set("backup", 5n)
  expect([await t.collect(), t.gcSafePoint]).toEqual([safePoint, safePoint])
})

test("an explicit collection does nothing until the API version is known", async () => {
  const t = await collecting(undefined)
  t.routing.formKnown = () => down
  await expect(t.collect()).rejects.toThrow("down")
  expect(t.calls).toEqual([])
})
