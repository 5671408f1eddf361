import { expect, test } from "bun:test"
import type { EventRow } from "@reefkv/server"
import { storiesOf } from "../src/page/state/stories.ts"

let nextId = 1
const event = (type: string, atMs: number, regionId: number, more: Partial<EventRow> = {}): EventRow => ({
  id: nextId++,
  atMs,
  type,
  level: "info",
  text: type,
  regionId,
  storeId: 1,
  ...more
})

const split = (atMs: number): Array<EventRow> => [
  event("SplitChecked", atMs, 7),
  event("SplitAsked", atMs + 1, 7),
  event("SplitIdsGiven", atMs + 2, 7, { regionIds: [7, 20] }),
  event("SplitProposed", atMs + 3, 7, { regionIds: [7, 20] }),
  event("SplitApplied", atMs + 5, 7, { regionIds: [20, 7] }),
  event("SplitReported", atMs + 6, 0, { regionIds: [20, 7] }),
  event("SplitApplied", atMs + 9, 7, { regionIds: [20, 7], storeId: 2 })
]

const step = (
  name: NonNullable<EventRow["transaction"]>["step"],
  atMs: number,
  regionId: number,
  key = "a"
): EventRow =>
  event("TransactionStep", atMs, regionId, {
    transaction: { startTs: "77", step: name, keys: [key], primary: "a", elapsedMs: 1, error: "" }
  })

test("the events of a split are one story with its five steps", () => {
  const [story, ...others] = storiesOf(split(1000))
  expect(others).toEqual([])
  expect(story).toMatchObject({ kind: "split", outcome: "done", title: "region 7 split off 20", regionIds: [7, 20] })
  expect(story?.steps.map((one) => [one.name, one.atMs])).toEqual([
    ["check", 1000],
    ["ask", 1001],
    ["propose", 1003],
    ["apply", 1005],
    ["heartbeat", 1006]
  ])
})

test("the next split of the same region is another story", () => {
  const stories = storiesOf([...split(1000), ...split(2000)])
  expect(stories.map((story) => [story.atMs, story.outcome])).toEqual([
    [2000, "done"],
    [1000, "done"]
  ])
})

test("events of several processes may arrive in another order", () => {
  expect(storiesOf(split(1000).toReversed())[0]).toMatchObject({ outcome: "done", title: "region 7 split off 20" })
})

test("a check that finds nothing to split is no story", () => {
  expect(storiesOf([event("SplitChecked", 1, 7), event("SplitChecked", 2, 7)])).toEqual([])
})

test("a refused split has failed, and says why", () => {
  const refused = event("SplitRefused", 3, 7, { text: "region 7 does not split: epoch changed" })
  expect(storiesOf([event("SplitAsked", 1, 7), refused])[0]).toMatchObject({
    outcome: "failed",
    title: "region 7 does not split: epoch changed"
  })
})

test("a transaction over two regions locks both, then its primary key decides", () => {
  const locked = storiesOf([step("prewrite", 1, 7), step("prewrite", 2, 8, "b")])
  expect(locked[0]).toMatchObject({ outcome: "running", regionIds: [7, 8] })
  expect(locked[0]?.steps.map((one) => [one.name, one.atMs, one.details.length])).toEqual([
    ["prewrite", 1, 2],
    ["commit", undefined, 0]
  ])
  const committed = storiesOf([step("prewrite", 1, 7), step("prewrite", 2, 8, "b"), step("commit", 3, 7)])
  expect(committed[0]).toMatchObject({ outcome: "done", title: "transaction on a, across 2 regions" })
})

test("a transaction in one region needs no second phase", () => {
  const prewrite = step("prewrite", 1, 7)
  const transaction = { ...prewrite.transaction!, isOnePhase: true }
  const [story] = storiesOf([{ ...prewrite, transaction }])
  expect(story).toMatchObject({ outcome: "done", title: "transaction on a" })
  expect(story?.steps.at(-1)?.meaning).toContain("no second phase")
})

test("a transaction that was rolled back has failed", () => {
  expect(storiesOf([step("prewrite", 1, 7), step("rollback", 9, 7)])[0]?.outcome).toBe("failed")
})

test("elections that follow a store's death are told as one", () => {
  const elections = [3, 5, 9, 11, 12, 14].map((regionId, i) => event("LeaderElected", i * 100, regionId))
  expect(storiesOf(elections).map((story) => story.title)).toEqual(["regions 3, 5, 9 and 3 more have new leaders"])
})

test("an operator has ended when it says so", () => {
  const events = [
    event("OperatorStarted", 1, 7, {
      operator: { name: "balance-leader", steps: ["transfer leader to store 2"], movesLeader: true }
    }),
    event("OperatorEnded", 5, 7, { operator: { name: "balance-leader", isSuccess: true } })
  ]
  expect(storiesOf(events.slice(0, 1))[0]?.outcome).toBe("running")
  expect(storiesOf(events)[0]).toMatchObject({ outcome: "done", title: "region 7: transfer leader to store 2" })
  const elected = event("LeaderElected", 3, 7)
  expect(storiesOf([...events, elected]).map((story) => story.steps.map((step) => step.name))).toEqual([
    ["plan", "election", "end"]
  ])
  const late = event("ConfChangeApplied", 9, 7)
  expect(storiesOf([...events, late])).toEqual(storiesOf(events))
})

test("a story without news for a minute has ended without a word", () => {
  const later = event("StoreJoined", 100_000, 0)
  expect(storiesOf([event("SplitAsked", 1, 7), later]).at(-1)?.outcome).toBe("failed")
})

const pair = { regionIds: [7, 9] }
const mergeBegins = [
  event("OperatorStarted", 1, 7, {
    operator: { name: "merge-region", targetId: 9 }
  }),
  event("ConfChangeApplied", 2, 7),
  event("MergePrepared", 3, 7, pair),
  event("MergeFrozen", 4, 7, pair),
  event("MergeFrozen", 5, 7, pair)
]
const mergeEnds = (how: string) =>
  event("OperatorEnded", 9, 7, { operator: { name: "merge-region", isSuccess: how === "success" } })

test("the events of a merge are one story with its five steps", () => {
  const [story, ...others] = storiesOf([...mergeBegins, event("MergeCommitted", 6, 9, pair), mergeEnds("success")])
  expect(others).toEqual([])
  expect(story).toMatchObject({ kind: "merge", outcome: "done", title: "region 7 merged into 9", ...pair })
  expect(story.steps.map(({ details, name }) => `${name} ${details.length}`).join()).toBe(
    "plan 2,prepare 1,freeze 2,commit 1,heartbeat 1"
  )
})

test("an aborted merge has failed, and later changes of its region are other stories", () => {
  const aborted = event("MergeAborted", 6, 9, { ...pair, text: "region 9 aborted the merge of region 7" })
  const stories = storiesOf([...mergeBegins, aborted, mergeEnds("cancelled"), event("ConfChangeApplied", 20, 7)])
  expect(stories).toMatchObject([{ kind: "other" }, { kind: "merge", outcome: "failed", title: aborted.text }])
})

test("the story of an operator follows the values of its events, whatever their texts say", () => {
  const name = "balance-region"
  const moved = storiesOf([
    event("OperatorStarted", 1, 7, { operator: { name, steps: ["one", "two"], movesLeader: true } }),
    event("LeaderElected", 2, 7),
    event("OperatorEnded", 3, 7, { text: "no success", operator: { name, isSuccess: false } })
  ])
  expect(moved).toMatchObject([{ title: "region 7: one, two", outcome: "failed", steps: { length: 3 } }])
  const merged = storiesOf([
    event("OperatorStarted", 1, 7, { operator: { name: "merge-region", targetId: 9 } }),
    event("OperatorEnded", 3, 7, { operator: { name: "merge-region", isSuccess: true } })
  ])
  expect(merged).toMatchObject([{ title: "region 7 merged into 9", outcome: "done" }])
})

const titlesOf = (events: Array<EventRow>) => storiesOf(events).map(({ outcome, title }) => `${outcome}: ${title}`)

test.each([
  ["SplitChecked", 7],
  ["SplitChecked", 20],
  ["SplitRefused", 7]
])("a split is shown once if %s of region %d comes at any time after its ids", (type, regionId) => {
  for (let atMs = 2.5; atMs < 10; atMs++) {
    expect(titlesOf([...split(0), event(type, atMs, regionId, { storeId: 3 })])).toEqual([
      "done: region 7 split off 20"
    ])
  }
})

test("a split that a new leader requests again is shown once, unless the first attempt has failed long ago", () => {
  const first = [event("SplitAsked", 1, 7), event("SplitIdsGiven", 2, 7, { regionIds: [7, 19] })]
  expect(titlesOf([...first, ...split(1000)])).toEqual(["done: region 7 split off 20"])
  expect(storiesOf([...first, ...split(100_000)]).map(({ outcome }) => outcome)).toEqual(["done", "failed"])
})

test("the late events of a split do not go to the region's next split", () => {
  const next = split(5.5).map((one) => ({ ...one, regionIds: one.regionIds && [7, 21] }))
  expect(titlesOf([...split(0), ...next])).toEqual(["done: region 7 split off 21", "done: region 7 split off 20"])
})
