/** The bounds of a read set, for each kind of read. */
import { expect, test } from "bun:test"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { ReadSet, readSetBounds } from "../../../src/txn/reads/ReadSet.ts"
import { manyKeys, rangeOf, textOf } from "./fakeStore.ts"

const entriesOf = (keys: string) => [...keys].map((key) => [toBytes(key), toBytes("1")])
const pageOf = (range, keys: string, options = {}) => ({
  range,
  entries: entriesOf(keys),
  reverse: false,
  keysOnly: false,
  ...options
})
const sizeOf = (set: ReadSet) => set.keys.size + set.ranges.length + set.counts.size + set.absences.size

const kinds = [
  ["key", (set, key) => set.addKey(toBytes(key), toBytes("1"))],
  ["presence", (set, key) => set.addPresence(toBytes(key))],
  ["scan", (set, key) => set.addRange(pageOf(rangeOf(key, `${key}z`), key))],
  ["scan of keys", (set, key) => set.addRange(pageOf(rangeOf(key, `${key}z`), key, { keysOnly: true }))],
  ["count", (set, key) => set.addCount({ range: rangeOf(key, `${key}z`), count: 1 })],
  ["absence", (set, key) => set.addAbsence(key, {})]
]

test.each(kinds)("a repeated %s counts once, and one too many overflows the set", (_kind, add) => {
  const set = new ReadSet({ ...readSetBounds, readsMax: 2 })
  expect(set.isEmpty).toBe(true)
  for (const key of "abab") add(set, key)
  expect([set.isEmpty, set.isOverflowed, sizeOf(set)]).toEqual([false, false, 2])
  add(set, "c")
  expect([set.isOverflowed, sizeOf(set)]).toEqual([true, 2])
})

test.each(kinds)("a set is not empty after it had no room for the key of a %s", (_kind, add) => {
  const set = new ReadSet({ ...readSetBounds, keyBytesMax: 0 })
  add(set, "a")
  expect([set.isEmpty, set.isOverflowed, sizeOf(set)]).toEqual([false, true, 0])
})

test.each([
  ["b", "d", false, "bc"],
  ["b", "d", true, "cb"],
  ["x", "z", false, ""]
])("a page keeps copies of the entries from %s to %s only: reverse %p", (first, end, reverse, kept) => {
  const set = new ReadSet()
  const page = pageOf(rangeOf(first, end), reverse ? "dcba" : "abcd", { reverse })
  set.addRange(page)
  for (const bytes of [...page.entries.flat(), page.range.start, page.range.end]) bytes.fill(0)
  expect(set.ranges).toMatchObject([{ range: rangeOf(first, end), entries: entriesOf(kept) }])
})

test("a page whose copy would exceed the bound is recorded without its entries", () => {
  const set = new ReadSet({ ...readSetBounds, copiedBytesMax: 2 * 66 })
  for (const key of "abc") set.addRange(pageOf(rangeOf(key, `${key}z`), key))
  set.addKey(toBytes("z"), undefined)
  expect(set.ranges.map(({ entries }) => entries?.length)).toEqual([1, 1, undefined])
  expect(set.keys.get("z").isCopied).toBe(true)
})

test("a large read set keeps few shared slabs in memory", () => {
  const set = new ReadSet()
  for (const key of manyKeys(600)) set.addKey(toBytes(key.padEnd(100)), undefined)
  const keys = [...set.keys.values()].map(({ key }) => key)
  expect(keys.filter(({ buffer, length }) => buffer.byteLength > length)).toHaveLength(512)
  expect(keys.map((key) => textOf(key).trim())).toEqual(manyKeys(600))
})

test("the error of an overflow gives advice that fits the isolation", () => {
  const set = new ReadSet({ ...readSetBounds, readsMax: 2, keyBytesMax: 3 })
  expect(set.overflowError().message).toMatch(/too much for serializable isolation.*2 single keys.*3 bytes/)
  expect(set.overflowError("snapshot")).toMatchObject({
    code: "too-large",
    message: expect.stringMatching(/too many references.*2 reads.*3 bytes/)
  })
})

class OfSeveralSnapshots extends ReadSet {
  protected override readonly isOfOneSnapshot = false
}
const setWith = (add: (set: ReadSet) => void) => {
  const set = new ReadSet()
  add(set)
  return set
}

test("a set of several snapshots records a range again only if its result has changed", () => {
  const set = new OfSeveralSnapshots()
  const read = (keys: string) => (into: ReadSet) => into.addRange(pageOf(rangeOf("a", "z"), keys))
  for (const keys of ["a", "a", "ab", "ab"]) read(keys)(set)
  for (const keys of ["ab", "b", "b"]) set.addLater(setWith(read(keys)), [])
  expect(set.ranges.map(({ entries }) => entries.map(([key]) => textOf(key)).join(""))).toEqual(["a", "ab", "b"])
})

test.each([kinds[0], kinds[2]])("the copy of a %s that such a set takes over counts towards its bound", (_, add) => {
  const set = new OfSeveralSnapshots({ ...readSetBounds, copiedBytesMax: 100 })
  for (const key of "abc")
    set.addLater(
      setWith((inner) => add(inner, key)),
      []
    )
  const copies = [...set.keys.values(), ...set.ranges].map(({ entries, value }) => (entries ?? value) !== undefined)
  expect(copies).toEqual([true, false, false])
})

test("only the later reads that include an exempt key are left out", () => {
  const later = new OfSeveralSnapshots()
  for (const [start, end] of ["ac", "cd", "df"]) later.addRange(pageOf(rangeOf(start, end), ""))
  for (const [start, end] of ["ac", "cd", "df"]) later.addCount({ range: rangeOf(start, end), count: 0 })
  const set = setWith((own) => own.addLater(later, ["x", "c"]))
  expect([...set.ranges, ...set.counts.values()].map(({ range }) => textOf(range.start)).join("")).toBe("adad")
})
