/** The parts of the write buffer, compared with plain arrays. */
import { expect, test } from "bun:test"
import { mapKey } from "@reefkv/wire"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { RangeSet } from "../../src/txn/buffer/RangeSet.ts"
import { SortedIds } from "../../src/txn/buffer/SortedIds.ts"
import { WriteBuffer } from "../../src/txn/buffer/WriteBuffer.ts"

const bytes = (key: string) => new TextEncoder().encode(key)
const rangeOf = (start: string, end: string) => ({ start: bytes(start), end: bytes(end) })
const randomOf = (seed: number) => (below: number) => {
  seed = (seed * 48_271) % 2_147_483_647
  return seed % below
}
const letters = [..."abcdefgh"]
const ranges = letters.flatMap((start, i) => letters.slice(i + 1).map((end) => [start, end]))

test("sorted ids grow from nothing over several chunks, and shrink to nothing", () => {
  const [ids, model, random] = [new SortedIds(), new Set<string>(), randomOf(seedOr(1))]
  const compare = () => {
    const inside = [...model].sort().filter((id) => id >= "1100" && id < "2900")
    expect(ids.between("1100", "2900", 5_000)).toEqual(inside)
    expect(ids.between("1100", "2900", 700, true)).toEqual(inside.toReversed().slice(0, 700))
  }
  for (let i = 0; i < 2_000; i++) {
    const id = `${1_100 + random(1_900)}`
    ids.add(id)
    model.add(id)
    if (i % 500 === 0) compare()
  }
  for (let i = 1_000; i < 3_000; i++) {
    ids.delete(`${i}`)
    model.delete(`${i}`)
    if (i % 333 === 0) compare()
  }
})

test("a range set contains and skips exactly what was added", () => {
  const random = randomOf(seedOr(2))
  for (let round = 0; round < 20; round++) {
    const [set, covered] = [new RangeSet(), new Set<string>()]
    for (let i = 0; i < 3; i++) {
      const [start, end] = ranges[random(ranges.length)]
      set.add(start, end)
      for (const id of letters) if (id >= start && id < end) covered.add(id)
    }
    expect(letters.filter((id) => set.has(id))).toEqual([...covered].sort())
    for (const [start, end] of ranges) {
      const open = letters.filter((id) => id >= start && id < end && !covered.has(id))
      const after = letters[letters.indexOf(open.at(-1)) + 1]
      expect([false, true].map((reverse) => set.skip(rangeOf(start, end), reverse))).toEqual(
        open.length === 0 ? [undefined, undefined] : [rangeOf(open[0], end), rangeOf(start, after)]
      )
    }
  }
})

test("each view of a buffer shows the writes and locks up to its creation", () => {
  const random = randomOf(seedOr(3))
  const stored = [..."bcefg"]
  for (let round = 0; round < 12; round++) {
    const [buffer, own, written] = [new WriteBuffer(), new Map<string, string | undefined>(), new Set<string>()]
    const views = []
    for (let step = 0; step < 6; step++) {
      views.push([buffer.view(), new Map(own)])
      const [key, op, value] = [letters[random(7)], ["put", "delete", "lock"][random(3)], `v${step}`]
      if (op === "lock") buffer.setLocked(bytes(key), bytes(value))
      else buffer.set(op, bytes(key), op === "put" ? bytes(value) : undefined)
      if (op !== "lock" || !written.has(key)) own.set(key, op === "delete" ? undefined : value)
      if (op !== "lock") written.add(key)
      for (const [view, seen] of views) {
        const [[start, end], reverse, limit] = [ranges[random(ranges.length)], random(2) === 0, 1 + random(6)]
        const ordered = (list) => (reverse ? list.toReversed() : list)
        const inside = letters.filter((id) => id >= start && id < end)
        const unread = view.unread(rangeOf(start, end), reverse)
        const read = stored.filter((id) => unread && id >= mapKey(unread.start) && id < mapKey(unread.end))
        const entries = ordered(read).map((id) => [bytes(id), bytes("old")])
        const merged = view.merge(entries, rangeOf(start, end), { reverse, limit, keysOnly: false })
        const all = inside.map((id) => [id, seen.has(id) ? seen.get(id) : stored.includes(id) ? "old" : undefined])
        expect(merged.map((entry) => entry.map((part) => mapKey(part)))).toEqual(
          ordered(all.filter(([, value]) => value)).slice(0, limit)
        )
        expect(letters.filter((id) => buffer.had(id, view.mark))).toEqual([...seen.keys()].sort())
        expect(view.mayHave(rangeOf(start, end))).toBe(inside.some((id) => own.has(id)))
      }
    }
  }
})

test("a scan skips the deleted keys before the first remaining one", () => {
  const buffer = new WriteBuffer()
  buffer.set("delete", bytes("b"))
  const entries = [..."bc"].map((id) => [bytes(id), bytes("old")])
  buffer.view().merge(entries, rangeOf("a", "h"), { reverse: false, limit: 9, keysOnly: false })
  expect(buffer.view().unread(rangeOf("a", "h"), false)).toEqual(rangeOf("c", "h"))
})

test("the buffer keeps no old values after its last view is released", () => {
  const buffer = new WriteBuffer()
  buffer.set("put", bytes("a"), bytes("1"))
  const [first, second] = [buffer.view(), buffer.view()]
  buffer.set("put", bytes("a"), bytes("2"))
  first.release()
  expect(second.find(bytes("a")).value).toEqual(bytes("1"))
  second.release()
  expect(second.find(bytes("a")).value).toEqual(bytes("2"))
})
