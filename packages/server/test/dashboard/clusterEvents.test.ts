import { expect, test } from "bun:test"
import type { EventRow } from "../../src/contract/dashboard.ts"
import { ClusterEvents, holdMs } from "../../src/dashboard/ClusterEvents.ts"

const row = (atMs: number, text: string, part: Partial<EventRow> = {}): EventRow => ({
  id: 1,
  atMs,
  type: "SplitApplied",
  level: "info",
  text,
  regionId: 2,
  storeId: 1,
  ...part
})

test("past events of several stores are sorted by time, get rising ids, and a split is there once", () => {
  let nowMs = 100
  const events = new ClusterEvents(() => nowMs)
  events.add(row(10, "a"))
  events.add(row(30, "split", { change: "split 2 5" }))
  // Another store sends its past events.
  events.add(row(5, "b", { storeId: 2 }))
  events.add(row(31, "split", { change: "split 2 5", storeId: 2 }))
  expect(events.take()).toEqual([])
  nowMs += holdMs
  const first = events.take()
  expect(first.map(({ text }) => text)).toEqual(["b", "a", "split"])
  expect(events.take()).toEqual([])
  events.add(row(40, "c"))
  nowMs += holdMs
  const rows = [...first, ...events.take()]
  expect(rows.every(({ id }, i) => i === 0 || id > rows[i - 1]!.id)).toBe(true)
  expect(events.all()).toEqual(rows)
})

test("a store's question arrives after the scheduler's answer, and is still told first", () => {
  let nowMs = 1_000
  const events = new ClusterEvents(() => nowMs)
  events.add(row(1_000, "answer"))
  nowMs = 1_000 + holdMs - 1
  events.add(row(999, "question"))
  events.add(row(nowMs, "later"))
  expect(events.take()).toEqual([])
  nowMs++
  expect(events.take().map(({ text }) => text)).toEqual(["question", "answer"])
  nowMs += holdMs
  expect(events.take().map(({ text }) => text)).toEqual(["later"])
})

test("the bound of a topic counts only the events that still wait", () => {
  let nowMs = 0
  const events = new ClusterEvents(() => nowMs)
  // Together, the rounds exceed the bound.
  for (let round = 0; round < 6; round++) {
    for (let i = 0; i < 1_000; i++) events.add(row(nowMs, "split", { topic: "split" }))
    nowMs += holdMs
    expect(events.take().length).toBe(1_000)
  }
})
