/** Every way to read adds to the read set, and a commit can wait for the reads that are in flight. */
import { expect, test } from "bun:test"
import { StoreFeature } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { ReadSet } from "../../../src/txn/reads/ReadSet.ts"
import { RecordedReads } from "../../../src/txn/reads/RecordedReads.ts"
import { idle, promptly } from "../SteppedTime.ts"
import { down, manyKeys, pairOf, rangeOf, start, textOf, viewOf } from "./fakeStore.ts"

const [a, z] = [toBytes("a"), toBytes("z")]
const range = rangeOf("a", "x")

const recorded = (writes?, store = {}) => {
  const [t, set] = [start({ features: StoreFeature.read, ...store }), new ReadSet()]
  const recording = new RecordedReads(set)
  t.ts.set(7n)
  return Object.assign(t, {
    set,
    recording,
    reads: t.reads({ recorded: recording, writes }),
    keys: () => [...set.keys.values()].map(({ key, value }) => `${textOf(key)}=${textOf(value)}`),
    ranges: () => set.ranges.map((read) => read.range)
  })
}
const send = (reads, lookup) => Effect.runPromise(reads.read(lookup))

const readsOfKeys = [
  ["get", (reads, key) => Effect.runPromise(reads.get(key))],
  ["getAsync", (reads, key) => reads.getAsync(key)],
  ["batchGet", (reads, key) => Effect.runPromise(reads.batchGet([key, key]))],
  ["KvRead", (reads, key) => send(reads, { keys: [key], page: { range, limit: 1, reverse: false } })]
]
const readsOfRanges = [
  ["scan", (reads) => Effect.runPromise(Stream.runDrain(reads.scan(range)))],
  ["count", (reads) => Effect.runPromise(reads.count(range, 9, false))]
]

test.each(readsOfKeys)("%s records values and absent keys", async (_name, read) => {
  const t = recorded()
  for (const key of [a, z]) await promptly(read(t.reads, key))
  expect(t.keys()).toEqual(["a=A", "z=undefined"])
})

test.each([...readsOfKeys, ...readsOfRanges])(
  "settling waits until each %s has ended or failed",
  async (_name, read) => {
    const t = recorded()
    t.slow.store = true
    t.replies.push(down)
    const ends = Promise.allSettled([read(t.reads, a), read(t.reads, z)])
    const settling = t.time.fork(t.recording.settle())
    for (const answer of t.late.store) {
      await idle()
      expect([t.recording.isSettled, settling.pollUnsafe()]).toEqual([false, undefined])
      answer()
    }
    await t.time.join(settling)
    expect([t.recording.isSettled, t.set.isEmpty]).toEqual([true, false])
    expect((await promptly(ends)).map(({ status }) => status)).toEqual(["rejected", "fulfilled"])
  }
)

test("settling waits for the rows that are read after their index entry", async () => {
  const t = recorded(undefined, { features: 0, keys: ["a", "rA"] })
  t.slow.store = true
  t.reads.reader.read({ keys: [a], rowPrefix: toBytes("r") }, () => {})
  const settling = t.time.fork(Effect.map(t.recording.settle(), t.keys))
  for (const answer of t.late.store) answer()
  expect(await t.time.join(settling)).toEqual(["a=A", "rA=RA"])
})

test("a cancelled read does not delay the settling", () => {
  const t = recorded()
  t.slow.store = true
  const cancel = t.reads.reader.read({ keys: [a] }, () => {})
  expect(t.recording.isSettled).toBe(false)
  cancel()
  expect([t.recording.isSettled, t.set.isEmpty]).toEqual([true, true])
})

test.each([16, 17])("a set that is created late has all %d reads", async (count) => {
  const [t, recording] = [start({ isInProcess: true }), new RecordedReads()]
  for (const key of manyKeys(count)) await t.reads({ recorded: recording }).getAsync(key)
  expect(recording.readSet.keys.size).toBe(count)
})

test.each([
  [9, false, range],
  [3, false, rangeOf("a", "c\0")],
  [2, false, rangeOf("a", "b\0")],
  [2, true, rangeOf("b", "x")]
])("a page with the limit %d records its range only up to that limit: reverse %p", async (limit, reverse, seen) => {
  const [scanning, looking] = [recorded(), recorded()]
  await scanning.collect(scanning.reads.scan({ ...range, limit, reverse }))
  await promptly(send(looking.reads, { keys: [z], page: { range, limit, reverse } }))
  expect([scanning.ranges(), looking.ranges()]).toEqual([[seen], [seen]])
  expect(looking.set.ranges).toEqual(scanning.set.ranges)
})

test("a scan that reaches its limit at a buffered write records the range up to that write", async () => {
  const writes = viewOf({ aa: "1", ab: "2" })
  const t = recorded(writes)
  expect(await t.collect(t.reads.scan({ ...range, limit: 2 }))).toEqual(["a=A", "aa=1"])
  expect(t.set.ranges).toMatchObject([
    { range: rangeOf("a", "aa\0"), buffered: writes.mark, entries: [[a, toBytes("A")]] }
  ])
})

test("a scan that has asked for extra entries records none beyond its limit", async () => {
  const t = recorded(viewOf({ a: undefined, d: "1" }))
  await t.collect(t.reads.scan({ ...range, limit: 1 }))
  expect(t.ranges()).toEqual([rangeOf("a", "a\0"), rangeOf("a\0", "b\0")])
})

test("a count records each region's part", async () => {
  const t = recorded(undefined, { splits: ["c"] })
  await t.run(t.reads.count(range, 9, false))
  expect([...t.set.counts.values()]).toEqual([
    { range: rangeOf("a", "c"), count: 2, scanStart: a },
    { range: rangeOf("c", "x"), count: 1, scanStart: a }
  ])
})

test("a lookup records the rows that its index entries point to", async () => {
  const t = recorded()
  const [rowPrefix, page] = [toBytes("row/"), { range: rangeOf("b", "x"), limit: 9, reverse: false }]
  const values = ["A", "1", "2"].map(toBytes)
  t.replies.push({ version: 7n, values: values.slice(0, 2) })
  await promptly(send(t.reads, { keys: [a], rowPrefix }))
  t.replies.push({ version: 7n, values, pairs: [pairOf("b"), pairOf("c")] })
  await promptly(send(t.reads, { keys: [a], page, rowPrefix }))
  expect(t.keys()).toEqual(["a=A", "row/A=1", "row/B=1", "row/C=2"])
})
