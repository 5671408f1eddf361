import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { GivenTimestamp, MomentTimestamp, ReadTimestamp } from "../../../src/txn/reads/ReadTimestamp.ts"
import { down, schedulerTs, start, timeoutMs } from "./fakeStore.ts"

/** Returns the list that receives the timestamp, or "failed". */
const takeAtOnce = (ts: ReadTimestamp) => {
  const ends = []
  ts.takeAtOnce(
    () => ends.push(ts.known),
    () => ends.push("failed")
  )
  return ends
}

test("of concurrent requests, the first response counts, and its time is the timestamp's age", async () => {
  const t = start()
  t.slow.scheduler = true
  const [first, second] = [t.time.fork(t.ts.take), takeAtOnce(t.ts)]
  for (const answer of t.late.scheduler.reverse()) {
    t.time.nowMs += 5
    answer()
  }
  const ts = schedulerTs + 1n
  expect([await t.time.join(first), second, await t.run(t.ts.takeUntil(9))]).toEqual([ts, [ts], ts])
  expect([t.ts.knownSinceMs, t.asked.length]).toEqual([5, 2])
})

test("a timestamp that is known from the start is infinitely old, unless its age is given", () => {
  const { deadlineMs, parts } = start()
  const [old, recent] = [new ReadTimestamp(parts, deadlineMs, 7n), new ReadTimestamp(parts, deadlineMs, 7n, 30)]
  expect([old.known, old.knownSinceMs, recent.knownSinceMs]).toEqual([7n, Number.NEGATIVE_INFINITY, 30])
})

test.each([
  ["it is known", (t) => t.ts.set(7n)],
  ["an Effect waits for it", (t) => t.time.fork(t.ts.take)],
  ["a callback waits for it", (t) => takeAtOnce(t.ts)],
  ["a first read has begun", (t) => t.ts.beginFirstRead()],
  ["a watch waits for its own", (t) => t.beginMoment()]
])("no first read may bring the timestamp once %s", (_what, act) => {
  const t = start()
  t.slow.scheduler = true
  expect(t.ts.allowsFirstRead).toBe(true)
  act(t)
  expect(t.ts.allowsFirstRead).toBe(false)
})

describe("calls during a first read", () => {
  const waiting = () => {
    const t = start()
    t.ts.beginFirstRead()
    return { t, fiber: t.time.fork(t.ts.take), ends: takeAtOnce(t.ts) }
  }

  test("get its timestamp, and leave no timer behind", async () => {
    const { ends, fiber, t } = waiting()
    t.ts.setFrom({ version: 7n, takenTs: 0n })
    t.ts.endFirstRead()
    expect([t.time.sleepers.size, await t.time.join(fiber), ends, t.asked]).toEqual([0, 7n, [7n], []])
  })

  test("do not wait if it has ended before their Effect starts", async () => {
    const { t } = waiting()
    const taking = t.ts.takeUntil(timeoutMs)
    t.ts.set(7n)
    t.ts.endFirstRead()
    expect([await t.run(taking), t.time.nowMs]).toEqual([7n, 0])
  })

  test("ask the scheduler once, after 20 ms", async () => {
    const { ends, fiber, t } = waiting()
    await t.time.advance(19)
    expect([ends, t.asked]).toEqual([[], []])
    await t.time.advance(1)
    expect([ends, await t.time.join(fiber), t.asked.length]).toEqual([[schedulerTs], schedulerTs, 1])
  })

  test("ask for themselves if that request fails", async () => {
    const { ends, fiber, t } = waiting()
    t.timestamps.push(down, 7n)
    expect([await t.time.join(fiber), ends]).toEqual([7n, [7n]])
  })
})

describe("the timestamp of a moment", () => {
  const moment = (store?) => {
    const t = start(store)
    return { t, ts: new MomentTimestamp(t.parts, t.deadlineMs) }
  }

  test("comes from the scheduler, once, and later calls wait for it", async () => {
    const { t, ts } = moment()
    t.slow.scheduler = true
    const taking = t.time.fork(ts.take)
    expect([moment().ts.allowsFirstRead, t.ts.allowsFirstRead]).toEqual([false, false])
    t.late.scheduler[0]()
    expect([await t.time.join(taking), await t.run(ts.take)]).toEqual([schedulerTs, schedulerTs])
    expect(t.asked).toEqual([timeoutMs])
  })

  test("is taken synchronously from a scheduler in this process", async () => {
    const { t, ts } = moment({ isInProcess: true })
    expect([await t.run(ts.take), await t.run(ts.take), t.asked]).toEqual([schedulerTs, schedulerTs, [undefined]])
  })

  test("can be taken with a callback, whose failure is not final", () => {
    const { t, ts } = moment()
    t.timestamps.push(down, 7n)
    expect([takeAtOnce(ts), takeAtOnce(ts)]).toEqual([["failed"], [7n]])
  })

  test("is not asked for again after a failure", async () => {
    const { t, ts } = moment()
    t.timestamps.push(down)
    for (const _ of [1, 2]) await expect(t.run(ts.take)).rejects.toBe(down)
    expect([takeAtOnce(ts), t.asked.length]).toEqual([["failed"], 1])
  })

  test("is not set by answers that arrive after the failure", async () => {
    const { t, ts } = moment()
    t.slow.scheduler = true
    t.timestamps.push(7n, down)
    const [ends, first] = [takeAtOnce(ts), t.time.fork(ts.take)]
    t.time.nowMs += 100
    const second = t.time.fork(ts.take)
    for (const request of [1, 0, 2]) t.late.scheduler[request]()
    for (const taking of [first, second]) await expect(t.time.join(taking)).rejects.toBe(down)
    expect([ends, ts.known, t.asked]).toEqual([["failed"], undefined, [undefined, timeoutMs, timeoutMs]])
  })
})

describe("a given timestamp", () => {
  test("is used only after its check has passed, which then is not repeated", async () => {
    const t = start()
    const checks = [Effect.fail(down), Effect.void, Effect.fail(down)]
    const ts = new GivenTimestamp(t.parts, t.deadlineMs, 7n, () => checks.shift())
    await expect(t.run(ts.take)).rejects.toBe(down)
    expect([ts.known, ts.allowsFirstRead, takeAtOnce(ts)]).toEqual([undefined, false, ["failed"]])
    expect([await t.run(ts.take), await t.run(ts.take), ts.known, t.asked]).toEqual([7n, 7n, 7n, []])
    expect(ts.knownSinceMs).toBe(Number.NEGATIVE_INFINITY)
  })

  test.each([
    [7n, false, 7n],
    [7n, true, undefined],
    [-1n, false, undefined]
  ])("is held before its check only if it is valid and the stores are ReefKV's: %p, TiKV %p", (given, isTikv, held) => {
    const t = start({ isTikv })
    expect(new GivenTimestamp(t.parts, t.deadlineMs, given, () => Effect.void).held).toBe(held)
  })
})
