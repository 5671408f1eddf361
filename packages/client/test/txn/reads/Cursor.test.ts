import { expect, test } from "bun:test"
import { Effect, Stream } from "effect"
import { manyKeys, rangeOf, start, textOf, viewOf } from "./fakeStore.ts"

const keys = [..."abcde"]

test.each([
  [{}, "abcde", 2],
  [{ reverse: true }, "edcba", 2],
  [{ limit: 2 }, "ab", 1],
  [{ limit: 3 }, "abc", 2],
  [{ limit: 0 }, "", 0],
  [rangeOf("d", "b"), "", 0]
])("a scan with %j returns %p in %d requests", async (options, found, requests) => {
  const t = start({ keys, splits: ["c"] })
  expect(await t.collect(t.reads().scan(options))).toEqual([...found].map((key) => `${key}=${key.toUpperCase()}`))
  expect(t.requests).toHaveLength(requests)
})

test("a long scan asks for 512 entries at a time", async () => {
  const t = start({ keys: manyKeys(600) })
  expect([(await t.collect(t.reads().scan({}))).length, t.sent("limit")]).toEqual([600, [512, 512]])
})

test.each([false, true])("the transaction's writes appear once, in their place: reverse %p", async (reverse) => {
  const t = start({ keys, splits: ["c"] })
  const found = await t.collect(
    t.reads({ writes: viewOf({ a: "1", b: undefined, cc: "2", f: "3" }) }).scan({ reverse })
  )
  expect(reverse ? found.reverse() : found).toEqual(["a=1", "c=C", "cc=2", "d=D", "e=E", "f=3"])
})

test("deleted entries enlarge the next request, and are not read by the next scan", async () => {
  const t = start({ keys })
  const writes = viewOf({ a: undefined, b: undefined, c: undefined, e: "1" })
  const first = () => t.collect(t.reads({ writes }).scan({ limit: 1 }))
  expect([await first(), t.sent("limit")]).toEqual([["d=D"], [1, 2, 4]])
  t.requests.length = 0
  expect([await first(), t.sent("startKey").map(textOf)]).toEqual([["d=D"], ["c\0"]])
})

test("a scan asks for enough entries after a page that the transaction's writes have filled", async () => {
  const t = start({ keys: [..."cdef"], splits: ["c"] })
  const found = await t.collect(t.reads({ writes: viewOf({ a: "1", b: "2" }) }).scan({ limit: 4 }))
  expect([found, t.sent("limit")]).toEqual([
    ["a=1", "b=2", "c=C", "d=D"],
    [4, 2]
  ])
})

test("a scan keeps to its limit after it has asked for extra entries", async () => {
  const t = start({ keys })
  expect(await t.collect(t.reads({ writes: viewOf({ a: undefined, e: "1" }) }).scan({ limit: 1 }))).toEqual(["b=B"])
  expect(t.sent("limit")).toEqual([1, 2])
})

test.each([
  ["until its last page", {}, undefined, [1, 1, 0]],
  ["until it reaches its limit", { limit: 2 }, undefined, [1, 0]],
  ["not for a single page", { limit: 1 }, undefined, [0]],
  ["not in a transaction, which holds it already", {}, viewOf({}), [0, 0, 0]]
])("a scan holds its timestamp %s", async (_when, options, writes, holds) => {
  const t = start({ splits: ["b", "c"] })
  const atEachEntry = Stream.map(t.reads({ writes }).scan(options), () => t.holds.size)
  expect(await t.run(Stream.runCollect(atEachEntry))).toEqual(holds)
})

test("a scan that is abandoned releases its hold", async () => {
  const t = start({ splits: ["b"] })
  const first = Stream.runHead(Stream.map(t.reads().scan({}), () => t.holds.size))
  expect([await t.run(Effect.flatMap(first, Effect.fromOption)), t.holds.size]).toEqual([1, 0])
})

test("on TiKV, a reverse scan without an end starts above the longest key", async () => {
  const t = start({ keys, isTikv: true })
  await t.collect(t.reads().scan({ reverse: true }))
  expect(Buffer.compare(t.sent("startKey")[0], new Uint8Array(8_192).fill(0xff))).toBe(1)
})
