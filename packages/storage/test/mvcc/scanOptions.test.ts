/** Every combination of a scan's options gives the answer of a plain model, among locks and keys with many versions. */
import { expect, test } from "bun:test"
import { EMPTY, kvrpcpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { KeyCount } from "../../src/mvcc/KeyCount.ts"
import { LockCursor } from "../../src/mvcc/LockCursor.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { type MvccRead, readOf } from "../../src/mvcc/read.ts"
import { type ScanOptions, ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { keyNamed, type MvccRegion, nameOfError, region } from "../support/MvccRegion.ts"
import { bytes, text } from "../support/world.ts"

const { RC, RCCheckTS, SI } = kvrpcpb.IsolationLevel
const nameOf = (i: number) => `k${100 + i}`
const types = fc.constantFrom("put", "put", "delete", "lock", "rollback")

/** Version `i` of a key is committed at `10 + 2 * i`. A lock of transaction 7 counts as committed, one of 8 does not. */
const keyStates = fc.record({
  versions: fc.oneof(fc.array(types, { maxLength: 3 }), fc.array(types, { minLength: 15, maxLength: 22 })),
  isLong: fc.boolean(),
  lock: fc.option(fc.record({ startTs: fc.constantFrom(7n, 7n, 8n), type: fc.constantFrom("put", "delete") }), {
    freq: 2,
    nil: undefined
  })
})
const scans = fc.record({
  ts: fc.constantFrom(10n, 13n, 30n, 99n),
  isolationLevel: fc.constantFrom(SI, SI, RC, RCCheckTS),
  reverse: fc.boolean(),
  keyOnly: fc.boolean(),
  limit: fc.constantFrom(1, 3, 99, 99),
  sampleStep: fc.constantFrom(0, 1, 2, 3),
  hidesOdd: fc.boolean(),
  counts: fc.boolean(),
  entries: fc.constantFrom(1, 2, 5, 512)
})
type Keys = ReadonlyArray<typeof keyStates extends fc.Arbitrary<infer A> ? A : never>
type Scan = typeof scans extends fc.Arbitrary<infer A> ? A : never

const filled = (keys: Keys): MvccRegion => {
  const on = region()
  for (const [i, { isLong, lock, versions }] of keys.entries()) {
    const key = keyNamed(nameOf(i))
    for (const [at, type] of versions.entries()) {
      const [startTs, value] = [BigInt(9 + 2 * at), bytes(`${i}.${at}`)]
      on.run((txn) => {
        if (type === "put" && isLong) txn.putValue(key, value)
        txn.putWrite(key, startTs + 1n, { type, startTs, shortValue: type === "put" && !isLong ? value : undefined })
      }, startTs)
    }
    if (lock !== undefined) on.lock(lock, nameOf(i))
  }
  return on
}

/** What a read finds for one key. */
const readInModel = ({ lock, versions }: Keys[number], i: number, { isolationLevel, ts }: Scan) => {
  const onlyNewest = isolationLevel === RCCheckTS
  if (lock !== undefined && isolationLevel !== RC) {
    if (lock.startTs === 8n) return { error: onlyNewest ? "conflict" : "locked" }
    return { value: lock.type === "put" ? "locked" : undefined }
  }
  const at = versions.findLastIndex((type, at) => /put|delete/.test(type) && (onlyNewest || 10 + 2 * at <= ts))
  if (10 + 2 * at > ts) return { error: "conflict" }
  return { value: versions[at] === "put" ? `${i}.${at}` : undefined }
}

const scanInModel = (keys: Keys, scan: Scan): Array<string> => {
  const shown = [...keys.keys()].filter((i) => !scan.hidesOdd || i % 2 === 0)
  let live = 0
  const all = (scan.reverse ? shown.reverse() : shown).flatMap((i) => {
    const { error, value } = readInModel(keys[i], i, scan)
    if (error !== undefined) return error
    if (value === undefined || live++ % Math.max(scan.sampleStep, 1) !== 0) return []
    return `${nameOf(i)}=${scan.keyOnly ? "" : value}`
  })
  return all.slice(0, scan.limit)
}

const walk = (on: MvccRegion, read: MvccRead, options: ScanOptions, summary: BlockSummary, entries: number) => {
  const reply = new ReplyPairs(new ReplyBudget(1e9), options.reverse ? "reverse" : "forward")
  const scan = new ScanWalk(read, { start: EMPTY, end: EMPTY }, options, reply, summary.forScan(1))
  while (!scan.over) scan.step(on.reader.view, entries)
  return reply.pairs
}

const isShown = (key: Uint8Array): boolean => key.at(-1)! % 2 === 0

test("scans and counts agree with the model, with and without summary blocks", async () => {
  const property = fc.property(
    fc.array(keyStates, { maxLength: 10 }),
    fc.array(scans, { minLength: 12 }),
    (keys, all) => {
      const on = filled(keys)
      const summary = new BlockSummary({ rowsMax: 24, rowsMin: 2, changedMax: 4, bytesMax: 1e6 })
      for (const scan of all) {
        const read = readOf(
          kvrpcpb.Context.create({ isolationLevel: scan.isolationLevel, committedLocks: [7n] }),
          scan.ts
        )
        const count = scan.counts ? new KeyCount(scan.limit) : undefined
        const options = { ...scan, count, limit: count ? 0 : scan.limit, isShown: scan.hidesOdd ? isShown : undefined }
        const pairs = walk(on, read, options, summary, scan.entries)
        const found = pairs.map(({ error, key, value }) => (error ? nameOfError(error) : `${text(key)}=${text(value)}`))
        const expected = scanInModel(keys, scan)
        if (count === undefined) {
          expect(found).toEqual(expected)
          continue
        }
        const errorAt = expected.findIndex((one) => !one.includes("="))
        const counted = errorAt < 0 ? expected : expected.slice(0, errorAt)
        const isCut = counted.length === scan.limit || errorAt > 0
        const lastKey = bytes(isCut ? counted.at(-1)!.split("=")[0] : "")
        expect([count.reply, found[0]]).toEqual([{ count: counted.length, isCut, lastKey }, expected[errorAt]])
      }
    }
  )
  await fc.assert(property, { numRuns: 60 })
})

test.each([false, true])("a count names the next locks, except hidden and committed ones (reverse: %p)", (reverse) => {
  const on = region()
  for (const i of [0, 1, 2, 4, 6]) on.lock({ startTs: i === 4 ? 7n : 8n }, nameOf(i))
  const read = readOf(kvrpcpb.Context.create({ committedLocks: [7n] }), 99n)
  const options = { reverse, keyOnly: true, limit: 0, count: new KeyCount(9), isShown }
  const named = walk(on, read, options, new BlockSummary(), 512).map(({ error }) => text(error!.locked!.key))
  expect(reverse ? named.reverse() : named).toEqual([0, 2, 6].map(nameOf))
})

test.each([false, true])("a lock cursor returns each blocking lock of its range once (reverse: %p)", (reverse) => {
  const on = region()
  const blocks = (i: number) => i % 3 === 0 && (i < 40 || i > 200)
  const all = Array.from({ length: 260 }, (_, i) => i)
  for (const i of all) on.lock({ startTs: blocks(i) ? 8n : 100n }, nameOf(i))
  const range = { start: keyNamed(nameOf(3)).stored, end: keyNamed(nameOf(255)).stored }
  const cursor = new LockCursor(range, readOf(undefined, 99n), reverse)
  const found: Array<string> = []
  for (let next = cursor.peek(on.reader, undefined); next !== undefined; next = cursor.peek(on.reader, undefined)) {
    expect(cursor.isOver).toBe(false)
    found.push(text(next.key.user))
    cursor.next()
  }
  expect(cursor.isOver).toBe(true)
  expect(reverse ? found.reverse() : found).toEqual(all.slice(3, 255).filter(blocks).map(nameOf))
})
