/** Answers from blocks equal those of a plain scan, and cost what they return. */

import { expect, test } from "bun:test"
import type { WriteCommand } from "@reefkv/core"
import type { CountOptions, LiveCount, ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  compareBytes,
  EMPTY,
  encodeMemcomparable,
  firstNotBelow,
  mapKey,
  timestampOf
} from "@reefkv/wire"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { KeyCount } from "../../src/mvcc/KeyCount.ts"
import { encodeLock } from "../../src/mvcc/LockRecord.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { type MvccRead, readOf } from "../../src/mvcc/read.ts"
import { type ScanOptions, ScanWalk, type SummarizedScan } from "../../src/mvcc/ScanWalk.ts"
import { type BlockLimits, defaultBlockLimits } from "../../src/mvcc/summary/Block.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { afterVersions } from "../../src/mvcc/versionRows.ts"
import { decodeWrite, encodeWrite, isChange, type WriteRecord } from "../../src/mvcc/WriteRecord.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { differenceFromPlainScan } from "../../src/testing/plainScan.ts"
import { bytes } from "../support/world.ts"

type Rows = Array<{ readonly key: Uint8Array; readonly value: Uint8Array }>

const keyOf = (i: number) => encodeMemcomparable(bytes(`k${100_000 + i}`))
const version = (i: number, ts: number, type: WriteRecord["type"]): WriteCommand => ({
  type: "put",
  cf: "write",
  key: appendTimestamp(keyOf(i), BigInt(ts)),
  value: encodeWrite({ type, startTs: BigInt(ts - 1), shortValue: type === "put" ? bytes(`${ts}`) : undefined })
})
const times = <A>(length: number, make: (i: number) => A) => Array.from({ length }, (_, i) => make(i))
const position = (rows: Rows, key: Uint8Array) =>
  firstNotBelow(rows.length, (at) => compareBytes(rows[at]!.key, key) < 0)
const between = (rows: Rows, start: Uint8Array, end: Uint8Array) =>
  rows.slice(position(rows, start), end.length === 0 ? rows.length : position(rows, end))

/** `ReadView.countLive`, for an engine that does the work of one row for every four keys. */
const countLive = (rows: Rows, { countMax, end, rowsMax, start, ts }: CountOptions): LiveCount | undefined => {
  const versions = Map.groupBy(between(rows, start, end), ({ key }) => mapKey(key.subarray(0, -8)))
  const counted = { count: 0, rows: 0, hasNewer: false, rest: undefined }
  for (const [at, all] of [...versions.values()].entries()) {
    const changes = all.filter(({ value }) => isChange(decodeWrite(value)))
    const visible = changes.find(({ key }) => compareBytes(key.subarray(-8), ts) >= 0)
    const live = Number(visible !== undefined && decodeWrite(visible.value).type === "put")
    if (counted.count + live > countMax || counted.rows >= rowsMax)
      return { ...counted, rest: all[0]!.key.subarray(0, -8) }
    if (all.length > 20) return undefined
    counted.count += live
    counted.rows += Number(at % 4 === 3)
    counted.hasNewer ||= changes[0] !== visible
  }
  return counted
}

/** A region whose batches stay open as long as a test likes, and which counts the rows that an engine would fetch. */
class Region {
  readonly summary: BlockSummary
  rows: { write: Rows; lock: Rows } = { write: [], lock: [] }
  fetched = 0
  hasCountingEngine = false
  private open: Array<WriteCommand> = []

  constructor(limits?: BlockLimits) {
    this.summary = new BlockSummary(limits)
  }
  apply(writes: ReadonlyArray<WriteCommand>): this {
    this.summary.onApply(1, writes)
    this.open.push(...writes)
    return this
  }
  write(): this {
    this.rows = { write: [...this.rows.write], lock: [...this.rows.lock] }
    for (const write of this.open.splice(0)) {
      const rows = write.cf === "lock" ? this.rows.lock : this.rows.write
      const at = position(rows, write.type === "deleteRange" ? write.start : write.key)
      if (write.type === "deleteRange") rows.splice(at, position(rows, write.end) - at)
      else
        rows.splice(
          at,
          Number(mapKey(rows[at]?.key ?? EMPTY) === mapKey(write.key)),
          ...(write.type === "put" ? [write] : [])
        )
    }
    this.summary.onWritten()
    return this
  }
  begin(read: MvccRead, options: Partial<ScanOptions>, range = { start: EMPTY, end: EMPTY }) {
    const { lock, write } = this.rows
    const view: ReadView = {
      get: () => undefined,
      getMany: () => [],
      scan: (cf, { end, limit, reverse, start }, visit) => {
        const all = between(cf === "lock" ? lock : write, start, end)
        const rows = (reverse ? all.reverse() : all).slice(0, limit)
        this.fetched += rows.length
        for (const { key, value } of rows) if (visit(key, value) === false) return
      },
      ...(this.hasCountingEngine && {
        countLive: (options) => {
          const counted = countLive(write, options)
          this.fetched += counted?.rows ?? 0
          return counted
        }
      })
    }
    const reply = new ReplyPairs(new ReplyBudget(1e9))
    const all = { reverse: false, keyOnly: false, limit: 1e6, ...options }
    return { view, reply, walk: new ScanWalk(read, range, all, reply, this.summary.forScan(1)) }
  }
  cost(options: Partial<ScanOptions>) {
    const { reply, view, walk } = this.begin(readOf(undefined, 1_000n), options)
    this.fetched = 0
    while (!walk.over) walk.step(view, 512)
    return { found: options.count?.reply.count ?? reply.pairs.length, fetched: this.fetched }
  }
  /** What garbage collection removes of a key. */
  garbage(i: number, safePoint: number): Array<WriteCommand> {
    const old = between(this.rows.write, keyOf(i), afterVersions(keyOf(i))).filter(
      ({ key }) => timestampOf(key) <= safePoint
    )
    const newest = old.find(({ value }) => isChange(decodeWrite(value)))
    return old
      .filter((row) => row !== newest || decodeWrite(row.value).type === "delete")
      .map(({ key }) => ({ type: "delete", cf: "write", key, safePoints: [] }))
  }
}

const filled = (keys: number, limits?: BlockLimits) =>
  new Region(limits).apply(times(keys, (i) => version(i, 10, "put"))).write()

for (const reverse of [false, true]) {
  const direction = reverse ? "backwards" : "forwards"
  const count = (region: Region, limit = 1e6) => region.cost({ reverse, count: new KeyCount(limit) })

  test(`${direction}, a list fetches little more than its limit, and keeps no blocks of live keys`, () => {
    const region = filled(2_000)
    expect(region.cost({ reverse, limit: 21 })).toEqual({ found: 21, fetched: 23 })
    expect(region.cost({ reverse }).found).toBe(2_000)
    expect(region.summary.bytes).toBe(0)
  })

  test(`${direction}, a repeated list reads only its 200 keys among the deleted ones`, () => {
    const region = filled(4_000)
    region.apply(times(4_000, (i) => version(i, 20, "delete")).filter((_, i) => i % 20 > 0)).write()
    expect(region.cost({ reverse: !reverse }).fetched).toBeGreaterThan(7_000)
    expect(region.cost({ reverse })).toEqual({ found: 200, fetched: 200 })
    region.apply(times(4_000, (i) => region.garbage(i, 30)).flat()).write()
    expect(region.summary.bytes).toBeLessThan(1_000)
  })

  test(`${direction}, a repeated count reads the changed keys once, and an offset reads one block`, () => {
    const region = filled(5_000)
    expect(count(region)).toEqual({ found: 5_000, fetched: 5_000 })
    region.apply([version(700, 20, "delete"), version(3_000, 20, "put")]).write()
    expect(count(region)).toEqual({ found: 4_999, fetched: 6 })
    expect(count(region)).toEqual({ found: 4_999, fetched: 0 })
    expect(count(region, 4_000).fetched).toBeLessThanOrEqual(defaultBlockLimits.rowsMax)
  })

  test(`${direction}, past the bound of memory a count pays only for what does not fit`, () => {
    const limits = { ...defaultBlockLimits, rowsMax: 32, bytesMax: 30_000 }
    for (const keys of [2_000, 2_400, 4_000, 8_000]) {
      const region = filled(keys, limits)
      count(region)
      for (const { fetched, found } of times(4, () => count(region))) {
        expect(found).toBe(keys)
        expect(keys - fetched).toBeGreaterThan(1_500)
        expect(region.summary.bytes).toBeLessThanOrEqual(limits.bytesMax)
      }
    }
  })
}

test("a count lets the engine count, and the next count only corrects the result", () => {
  const region = filled(5_000)
  region.hasCountingEngine = true
  const count = (limit: number) => region.cost({ count: new KeyCount(limit) })
  expect(count(1e6)).toEqual({ found: 5_000, fetched: 5_000 / 4 + 6 })
  region.apply([version(700, 1_001, "delete")]).write()
  expect(count(1e6).fetched).toBeLessThan(8)
  expect(count(4_000).found).toBe(4_000)
})

test("the engine's count does not pass a lock that follows more locks than a scan loads at first", () => {
  const region = filled(1_200)
  region.hasCountingEngine = true
  const deletion = (i: number, startTs: bigint): WriteCommand => {
    const lock = { type: "delete", primary: bytes("p"), startTs, ttlMs: 1, shortValue: undefined } as const
    const value = encodeLock({ ...lock, forUpdateTs: 0n, txnSize: 0n, minCommitTs: 0n })
    return { type: "put", cf: "lock", key: keyOf(i), value }
  }
  region.apply([...times(1_100, (i) => deletion(i, 2_000n)), deletion(1_150, 20n)]).write()
  const count = new KeyCount(1e6)
  const { view, walk } = region.begin({ ...readOf(undefined, 1_000n), committed: [20n] }, { count })
  while (!walk.over) walk.step(view, 512)
  expect(count.reply.count).toBe(1_199)
})

test("a raw key without a timestamp in the write family leaves the blocks alone", () => {
  const region = filled(100)
  region.cost({ count: new KeyCount(1_000) })
  const before = region.summary.bytes
  region.apply([{ type: "put", cf: "write", key: bytes("k"), value: EMPTY }]).write()
  expect(region.summary.bytes).toBe(before)
})

const runs = seedRange(12, { fixed: 2 }).flatMap((seed) => [[seed, false] as const, [seed, true] as const])
test.each(runs)("each answer from blocks is that of a plain scan (seed %d, counting engine: %p)", (seed, counts) => {
  let state = seed * 7919
  const below = (n: number) => {
    state = (state * 48271) % 2147483647
    return state % n
  }
  const keys = 60
  const region = new Region({
    rowsMax: 8 << (seed % 3),
    rowsMin: 2,
    changedMax: 5,
    bytesMax: seed % 4 === 0 ? 3_000 : 1e6
  })
  region.hasCountingEngine = counts
  let compared = 0
  const onSummarized = (scan: SummarizedScan) => {
    compared++
    expect(differenceFromPlainScan(scan)).toBeUndefined()
  }
  const lockOf = (i: number): WriteCommand => {
    const type = below(2) === 0 ? "put" : "delete"
    const lock = { type, primary: bytes("p"), startTs: 1n, ttlMs: 1, shortValue: bytes("locked") } as const
    const value = encodeLock({ ...lock, forUpdateTs: 0n, txnSize: 0n, minCommitTs: 0n })
    return { type: "put", cf: "lock", key: keyOf(i), value }
  }
  let running: Array<ReturnType<Region["begin"]>> = []
  for (let now = 50; now < 900; now++) {
    const [kind, i] = [below(100), below(keys)]
    const change = below(10) < (seed % 2 === 0 ? 2 : 7) ? "delete" : "put"
    if (kind < 55) region.apply([version(i, below(4) === 0 ? now - below(20) : now, change)])
    else if (kind < 60)
      region.apply(times(1 + below(20), (back) => version(i, now - back, back % 3 === 0 ? "rollback" : change)))
    else if (kind < 75)
      region.write().apply(times(20, (next) => region.garbage((i + next) % keys, now - below(5))).flat())
    else if (kind < 80) region.apply([lockOf(i)])
    else if (kind < 85) region.apply([{ type: "deleteRange", cf: "lock", start: keyOf(0), end: keyOf(keys) }])
    else if (kind < 87) region.apply([{ type: "deleteRange", cf: "write", start: keyOf(i), end: keyOf(i + 4) }])
    else if (kind < 90)
      region.apply(region.rows.write.slice(i, i + 1).map(({ key }) => ({ type: "delete", cf: "write", key })))
    else if (kind < 91) {
      // A snapshot replaces the data without a batch.
      region.write().rows = { lock: [], write: region.rows.write.filter(() => below(5) > 0) }
      region.summary.forget(1)
    }
    if (below(2) === 0) region.write()
    const ts = BigInt(below(3) === 0 ? now + 10 - below(40) : now)
    const read = { ...readOf(undefined, ts), onlyNewest: below(8) === 0, committed: below(2) === 0 ? [1n] : [] }
    const limit = below(2) === 0 ? 1_000 : 1 + below(30)
    const count = below(3) > 0 ? new KeyCount(limit) : undefined
    const isShown = below(10) === 0 ? (key: Uint8Array) => key.at(-1)! % 2 === 0 : undefined
    const from = below(keys)
    const range = below(2) === 0 ? undefined : { start: keyOf(from), end: keyOf(from + below(keys)) }
    running.push(region.begin(read, { reverse: below(2) === 0, limit, count, isShown, onSummarized }, range))
    for (const { view, walk } of running) while (!walk.over && below(5) > 0) walk.step(view, 1 + below(40))
    running = running.filter(({ walk }) => !walk.over)
  }
  expect(compared).toBeGreaterThan(200)
  region.summary.forget(1)
  expect(region.summary.bytes).toBe(0)
})

test("a scan leaves no blocks if more was written since its start than the summary remembers", () => {
  const region = filled(100)
  const { view, walk } = region.begin(readOf(undefined, 15n), { count: new KeyCount(1e6) })
  region.apply([version(50, 20, "delete"), ...times(12_000, (i) => version(100 + i, 20, "put"))]).write()
  while (!walk.over) walk.step(view, 512)
  expect(region.cost({ count: new KeyCount(1e6) }).found).toBe(12_099)
})
