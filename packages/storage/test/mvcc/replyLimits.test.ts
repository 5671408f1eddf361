/** Point reads, scans and descriptions end exactly at the limits of a page and of a reply, also with long values. */
import { describe, expect, spyOn, test } from "bun:test"
import { EMPTY, kvrpcpb, pairBytes } from "@reefkv/wire"
import { describeStoredKey } from "../../src/mvcc/describeStoredKey.ts"
import { FoundPairs } from "../../src/mvcc/FoundPairs.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { firstValues } from "../../src/mvcc/ScanValues.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { PageFill } from "../../src/region/PageFill.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { keyNamed, type MvccRegion, region } from "../support/MvccRegion.ts"
import { bytes, text } from "../support/world.ts"

const names = Array.from({ length: 200 }, (_, i) => `k${100 + i}`)
const valueOf = (name: string) => bytes(name.repeat(25))
const pairOf = (name: string) => kvrpcpb.KvPair.create({ key: bytes(name), value: valueOf(name) })
const bytesOfPair = pairBytes(pairOf("k100"))

/** Stores each value in the `default` column family, or within its write record. */
const filled = (isLong: boolean): MvccRegion => {
  const on = region()
  on.run((txn) => {
    for (const name of names) {
      if (isLong) txn.putValue(keyNamed(name), valueOf(name))
      txn.putWrite(keyNamed(name), 60n, { type: "put", startTs: 50n, shortValue: isLong ? undefined : valueOf(name) })
    }
  })
  return on
}

const get = ({ reader }: MvccRegion, replyBytes: number, pageBytes: number) => {
  const found = new FoundPairs(
    new ReplyBudget(replyBytes),
    new PageFill(kvrpcpb.PageLimit.create({ bytes: pageBytes }))
  )
  for (const key of names.map(keyNamed)) if (!found.addPut(reader.view, key, reader.newest(key)!.write, 0n)) break
  expect(found.readValues(reader.view)).toBe(found.refusal === undefined)
  return found
}

const scan = ({ reader }: MvccRegion, replyBytes: number, pageBytes: number) => {
  const limit = kvrpcpb.PageLimit.create({ bytes: pageBytes })
  const reply = new ReplyPairs(new ReplyBudget(replyBytes), "forward", undefined, limit)
  const options = { reverse: false, keyOnly: false, limit: 1e6 }
  const walk = new ScanWalk(
    readOf(undefined, 99n),
    { start: EMPTY, end: EMPTY },
    options,
    reply,
    new BlockSummary().forScan(1)
  )
  while (!walk.over) walk.step(reader.view, 512)
  return reply
}

describe.each([false, true])("long values: %p", (isLong) => {
  const on = filled(isLong)

  test.each([
    ["point reads", get],
    ["a scan", scan]
  ])("%s: all pairs fit exactly, and one byte less is refused", (_, read) => {
    expect(read(on, 200 * bytesOfPair, 0).pairs).toEqual(names.map(pairOf))
    for (const replyBytes of [200 * bytesOfPair - 1, 3 * bytesOfPair, 1])
      expect(read(on, replyBytes, 0).refusal).toBeDefined()
  })

  test.each([1, 3, 32, 33, 170])("a page of point reads ends with the pair that fills it (%d pairs)", (count) => {
    const found = get(on, 1e6, count * bytesOfPair)
    expect(found.pairs).toEqual(names.slice(0, count).map(pairOf))
    expect(found.lastKey && text(found.lastKey.user)).toBe(isLong ? names[count - 1] : undefined)
  })

  test.each([1, 3, 32, 33, 170])("a page of a scan for %d pairs has whole pairs, and is nearly that long", (count) => {
    const { pairs } = scan(on, 1e6, count * bytesOfPair)
    expect(pairs).toEqual(names.slice(0, pairs.length).map(pairOf))
    // The keys of a batch count before its values are read.
    expect(pairs.length).toBeWithin(count, isLong ? count + firstValues : count + 1)
  })
})

test("point reads fetch long values in growing batches", () => {
  const on = filled(true)
  using getMany = spyOn(on.reader.view, "getMany")
  get(on, 1e6, 0)
  expect(getMany.mock.calls.map(([, keys]) => keys.length)).toEqual([32, 128, 40])
})

test.each([get, scan])("a missing long value is corruption (%#)", (read) => {
  const on = filled(true)
  on.run((txn) => txn.deleteValue(keyNamed("k150")))
  expect(() => read(on, 1e6, 0)).toThrow("the value that k150 got from transaction 50 is missing")
})

test.each([false, true])("a key is not described if its values exceed the reply (long: %p)", (isLong) => {
  const { view } = filled(isLong).reader
  const described = describeStoredKey(view, bytes("k100"), 1_000)
  expect([described?.writes.length, described?.values.length]).toEqual([1, Number(isLong)])
  expect(describeStoredKey(view, bytes("k100"), 99)).toBeUndefined()
})
