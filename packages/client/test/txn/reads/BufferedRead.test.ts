/** The store does not see a transaction's buffer, so the reader merges that into each result. */
import { describe, expect, test } from "bun:test"
import { StoreFeature } from "@reefkv/wire"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { RecordedReads } from "../../../src/txn/reads/RecordedReads.ts"
import { down, rangeOf, start, textOf, viewOf } from "./fakeStore.ts"

const direct = (writes?, store = {}) => {
  const t = start({ features: StoreFeature.read, ...store })
  const recorded = new RecordedReads()
  return Object.assign(t, { recorded, reads: t.reads({ writes, recorded }) })
}
const keys = [toBytes("a")]
const pageOf = (first: string, end: string) => ({ range: rangeOf(first, end), limit: 9, reverse: false })

describe.each([true, false])("a read, in this process %p,", (isInProcess) => {
  const read = async (request, writes?) => {
    const t = direct(writes, { isInProcess, keys: ["a", "b", "c", "rA", "rB"] })
    const { entries, values } = await t.run(t.reads.read(request))
    const recorded = [...t.recorded.readSet.keys.values()].map(({ key }) => textOf(key))
    return [values.map(textOf), entries.map(([, value]) => textOf(value)), recorded].join(" ")
  }

  test.each([
    ["beside buffered writes", pageOf("b", "d"), viewOf({ d: "1" }), "A B,C a"],
    ["of a buffered key", pageOf("b", "d"), viewOf({ a: "1" }), "1 B,C "],
    ["of a deleted key", undefined, viewOf({ a: undefined }), "  "],
    ["of a range with a buffered key", pageOf("b", "d"), viewOf({ c: "1" }), "A B,1 a"],
    ["of an empty range", pageOf("d", "b"), undefined, "A  a"]
  ])("%s shows the writes, and records only stored keys", async (_what, page, writes, expected) => {
    expect(await read({ keys, page }, writes)).toBe(expected)
  })

  test.each([
    ["no write", viewOf({ s: "1" }), "A,RA  a,rA"],
    ["a written row", viewOf({ rA: "1" }), "A,1  a"],
    ["a locked row", viewOf({}, ["rA"]), "A,locked  a"],
    ["a written entry", viewOf({ a: "B" }), "B,RB  rB"]
  ])("of a row through its index entry sees %s", async (_what, writes, expected) => {
    expect(await read({ keys, rowPrefix: toBytes("r") }, writes)).toBe(expected)
  })
})

test("only a range with a locked key may be newer than the snapshot", () => {
  const mayHaveLocked = (writes) => direct(writes).reads.reader.mayHaveLocked(rangeOf("a", "c"))
  expect([undefined, viewOf({ b: "1" }, "c"), viewOf({}, "b")].map(mayHaveLocked)).toEqual([false, false, true])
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

test("a condition reaches the read set, unless the client is closed", () => {
  const t = direct()
  t.reads.reader.relyOn("open", {})
  t.closed = down
  expect(() => t.reads.reader.relyOn("closed", {})).toThrow(down)
  expect([...t.recorded.readSet.absences.keys()]).toEqual(["open"])
})
