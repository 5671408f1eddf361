import { expect, test } from "bun:test"
import { ReadSet, readSetBounds } from "../../src/txn/reads/ReadSet.ts"

const bytes = (key: string) => new TextEncoder().encode(key)
const rangeOf = (start: string, end: string) => ({ start: bytes(start), end: bytes(end) })
const pageOf = (start: string, end: string, keys: string, keysOnly = false) => ({
  range: rangeOf(start, end),
  entries: [...keys].map((key) => [bytes(key), bytes("1")]),
  reverse: false,
  keysOnly
})

test("a read set keeps its own copy of the first value, until the copies reach their bound", () => {
  const set = new ReadSet({ ...readSetBounds, copiedBytesMax: 65 })
  const [key, value] = [bytes("a"), bytes("1")]
  set.addKey(key, value)
  for (const given of [key, value]) given.fill(0)
  for (const other of "ab") set.addKey(bytes(other), bytes("2"))
  expect([...set.keys.values()].map(({ isCopied, key, value }) => [[...key], isCopied, value && [...value]])).toEqual([
    [[97], true, [49]],
    [[98], false, undefined]
  ])
})

test("a write conflicts with keys, scans and counts, but not with a presence until the key is read", () => {
  const set = new ReadSet()
  set.addCount({ range: rangeOf("e", "f"), count: 0 })
  expect([set.isEmpty, set.hasCounts]).toEqual([false, true])
  for (const key of "ab") set.addPresence(bytes(key))
  set.addKey(bytes("b"), undefined)
  set.addPresence(bytes("b"))
  set.addRange(pageOf("c", "d", ""))
  expect([..."abcdef"].filter((key) => set.has(bytes(key)))).toEqual([..."bce"])
})

test("a scan is recorded only where no scan with as much detail is", () => {
  const set = new ReadSet()
  for (const page of [
    pageOf("a", "c", "b", true),
    pageOf("a", "c", "b"),
    pageOf("a", "c", "b"),
    pageOf("a", "e", "bcd")
  ])
    set.addRange(page)
  expect(set.ranges.map(({ entries, range }) => [range, entries.length])).toEqual([
    [rangeOf("a", "c"), 1],
    [rangeOf("a", "c"), 1],
    [rangeOf("c", "e"), 2]
  ])
})

test.each([{ readsMax: 2 }, { keyBytesMax: 2 }])("a read set overflows beyond %p", (bound) => {
  const set = new ReadSet({ ...readSetBounds, ...bound })
  const states = [..."aabc"].map((key) => {
    set.addKey(bytes(key), undefined)
    return set.isOverflowed
  })
  expect([states, set.keys.size]).toEqual([[false, false, false, true], 2])
})
