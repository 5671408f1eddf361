/** The store does not see a transaction's buffer, so direct reads must not ask it about buffered keys. */
import { describe, expect, test } from "bun:test"
import { StoreFeature } from "@reefkv/wire"
import { Stream } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { DirectReads } from "../../../src/txn/reads/DirectReads.ts"
import { down, rangeOf, start, textOf, viewOf } from "./fakeStore.ts"

const direct = (writes?, store = {}) => {
  const t = start({ features: StoreFeature.read, ...store })
  const [reads, readable] = [t.reads(), []]
  const readsFor = (key) => {
    readable.push(textOf(key))
    return reads
  }
  return Object.assign(t, { readable, snapshot: reads, reads: new DirectReads(t.routing.runner, readsFor, writes) })
}
const keys = [toBytes("a")]
const pageOf = (first: string, end: string) => ({ range: rangeOf(first, end), limit: 9, reverse: false })

describe.each([true, false])("a lookup, in this process %p,", (isInProcess) => {
  /** Returns the request, or undefined if the lookup is not sent. */
  const lookUp = (lookup, writes?) => {
    const t = direct(writes, { isInProcess })
    let found = t.reads.lookUpNow(lookup)
    t.reads.lookUpLater(lookup)?.((result) => {
      found = result
    })
    expect(t.requests).toHaveLength(found === undefined ? 0 : 1)
    return t.requests[0]
  }

  test.each([
    ["outside a transaction", { keys, page: pageOf("b", "d") }, undefined, true],
    ["beside buffered writes", { keys, page: pageOf("b", "d") }, viewOf({ d: "1" }), true],
    ["for a buffered key", { keys }, viewOf({ a: undefined }), false],
    ["for a range with a buffered key", { keys, page: pageOf("b", "d") }, viewOf({ c: "1" }), false],
    ["for an empty range", { keys, page: pageOf("d", "b") }, undefined, false]
  ])("is sent or not: %s", (_what, lookup, writes, isSent) => {
    expect(lookUp(lookup, writes) !== undefined).toBe(isSent)
  })

  test("asks for rows only if none of them is written or locked", () => {
    const prefixWith = (writes) => textOf(lookUp({ keys, rowPrefix: toBytes("r") }, writes).rowPrefix)
    expect([viewOf({ s: "1" }), viewOf({ r1: "1" }), viewOf({}, "r")].map(prefixWith)).toEqual(["r", "", ""])
  })
})

test("a range is scanned synchronously only in this process, and only without buffered writes", () => {
  const mayScan = (writes, isInProcess) => direct(writes, { isInProcess }).reads.mayScanNow(rangeOf("a", "c"))
  expect([mayScan(undefined, true), mayScan(undefined, false), mayScan(viewOf({ b: "1" }), true)]).toEqual([
    true,
    false,
    false
  ])
})

test("only a range with a locked key may be newer than the snapshot", () => {
  const mayHaveLocked = (writes) => direct(writes).reads.mayHaveLocked(rangeOf("a", "c"))
  expect([undefined, viewOf({ b: "1" }, "c"), viewOf({}, "b")].map(mayHaveLocked)).toEqual([false, false, true])
})

test("pages include the buffered writes, and name their start as a readable key unless it is empty", async () => {
  const t = direct(viewOf({ d: "1" }))
  const lengths = async (first: string) =>
    (await t.run(Stream.runCollect(t.reads.pages(rangeOf(first, ""), 9, false)))).map(({ length }) => length)
  expect([await lengths(""), await lengths("b"), t.readable]).toEqual([[4], [3], [undefined, "b"]])
})

describe("count", () => {
  test.each([
    [9, false, { count: 4, rest: undefined }],
    [4, false, { count: 4, rest: rangeOf("e\0", "x") }],
    [2, false, { count: 2, rest: rangeOf("c\0", "x") }],
    [2, true, { count: 2, rest: rangeOf("a", "d") }],
    [0, false, { count: 0, rest: rangeOf("a", "x") }]
  ])("includes the buffered writes: limit %d, reverse %p", async (limit, reverse, counted) => {
    const t = direct(viewOf({ b: undefined, d: "1", e: "2" }), { splits: ["c"] })
    expect(await t.run(t.reads.count(rangeOf("a", "x"), limit, reverse))).toEqual(counted)
  })

  test("leaves a range without buffered writes to the store, and asks nothing about an empty range", async () => {
    const t = direct(viewOf({ z: "1" }))
    expect(await t.run(t.reads.count(rangeOf("c", "a"), 9, false))).toEqual({ count: 0, rest: undefined })
    expect([(await t.run(t.reads.count(rangeOf("a", "x"), 9, false))).count, t.sent("countLimit")]).toEqual([3, [9]])
  })
})

test("a condition reaches the snapshot's reader, unless the client is closed", () => {
  const t = direct()
  const names = []
  t.snapshot.relyOn = (name) => names.push(name)
  t.reads.relyOn("open", {})
  t.closed = down
  expect(() => t.reads.relyOn("closed", {})).toThrow(down)
  expect(names).toEqual(["open"])
})
