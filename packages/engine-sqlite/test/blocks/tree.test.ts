/** The trees answer like a sorted map, with blocks so small that a few hundred rows make a deep tree. */
import { afterEach, expect, test } from "bun:test"
import { runInNewContext } from "node:vm"
import { afterVersions, engineLimits, LayeredView, MemTable, type WriteOp } from "@reefkv/engine"
import { seedOr, seedRange } from "../../../../scripts/testSeed.ts"
import { blockLimits } from "../../src/blocks/Block.ts"
import { BlockCache } from "../../src/blocks/BlockCache.ts"
import { loneBlock } from "../../src/blocks/loneBlock.ts"
import { type TreeOp, TreeWriter } from "../../src/blocks/TreeWriter.ts"
import { copyStep } from "../../src/blocks/walk.ts"
import {
  bytes,
  findingsIn,
  MapTable,
  none,
  type Rows,
  randomOf,
  readerOf,
  scanOf,
  Trees,
  text,
  times
} from "./trees.ts"

const usualLimits = { ...blockLimits }
afterEach(() => Object.assign(blockLimits, usualLimits))

const name = (i: number) => `k${String(i).padStart(5, "0")}`
const noise = (random: (below: number) => number, length: number) => text(new Uint8Array(length).map(() => random(256)))
const order = (i: number, kind = 0) =>
  `{"id":${i},${`"field of kind ${kind}":"${"abcdefg"[kind]!.repeat(9)}",`.repeat(5)}}`
const sizeOf = (rows: Rows) => rows.reduce((sum, [key, value]) => sum + key.length + value.length, 0)

test.each(seedRange(12, { fixed: 3 }))("random writes and reads equal those of a model (seed %d)", (seed) => {
  const random = randomOf(seed)
  if (seed % 3 !== 0) Object.assign(blockLimits, { bytes: 400, valueBytes: 100 })
  const trees = new Trees("default")
  const cache = new BlockCache(random(2) * 40_000)
  const keyOf = (i: number) => {
    if (i % 97 === 0) return name(i).padEnd(i % 2 === 0 ? engineLimits.keyBytesMax : 70_000 * (seed % 2), "x")
    return i === 1 ? "" : i % 7 === 0 ? `${name(i - 1)}\0` : name(i)
  }
  const valueOf = (i: number) =>
    [order(i, i >> 8), order(i, i >> 8), order(i, random(3)), "", "v", noise(random, random(700))][random(6)]!
  let earlier = { reader: readerOf(trees.table.copy(), cache), rows: trees.between() }
  for (let round = 0; round < 16; round++) {
    const [from, width] = [random(700), 1 + random(700)]
    if (random(4) === 0) {
      const ops = [trees.deleteRange(keyOf(from), random(5) === 0 ? "" : keyOf(from + width))]
      trees.note(ops)
      for (let steps = 0; trees.writer.clear(ops, 1 + random(20)).hasMore; steps++) expect(steps).toBeLessThan(1000)
    } else {
      const deletes = random(3)
      const keys = times(1 + random(300), () => from + random(width)).map((i) => [keyOf(i), i] as const)
      if (random(8) > 0) keys.sort(([a], [b]) => (a < b ? -1 : 1))
      trees.write(keys.map(([key, i]) => (random(3) < deletes ? trees.delete(key) : trees.put(key, valueOf(i)))))
    }
    const reader = readerOf(trees.table.copy(), cache)
    const all = trees.between()
    expect(scanOf(reader, "default")).toEqual(all)
    // A snapshot shares the cache with newer readers.
    expect(scanOf(earlier.reader, "default", { reverse: true })).toEqual(earlier.rows.toReversed())
    earlier = { reader, rows: all }
    const keys = times(30, () => keyOf(random(1400)))
    expect(reader.getMany("default", keys.map(bytes)).map((one) => one && text(one))).toEqual(
      keys.map((key) => trees.model.get(key))
    )
    const [start, end] = [keys[0]!, keys[1]!]
    const [range, rows] = [{ start: bytes(start), end: bytes(end) }, trees.between(start, end)]
    const limit = 1 + random(100)
    expect(scanOf(reader, "default", { ...range, limit })).toEqual(rows.slice(0, limit))
    expect(scanOf(reader, "default", { ...range, limit, reverse: true })).toEqual(rows.toReversed().slice(0, limit))
    expect(reader.totals("default", range)).toEqual({ keys: rows.length, bytes: sizeOf(rows) })
    expect(reader.skip("default", range, limit)?.last).toEqual(rows[limit - 1] && bytes(rows[limit - 1]![0]))
  }
  trees.expectNoLeaks()
  expect(findingsIn(trees.table, "default")).toEqual([])
  const copy = new MapTable()
  for (let start: Uint8Array | undefined = none; start !== undefined;) {
    const step = copyStep(trees.table, { cf: "default", start, end: undefined }, 3_000)
    new TreeWriter(copy).write(step.ops)
    start = step.next
  }
  expect(scanOf(readerOf(copy), "default")).toEqual(trees.between())
  trees.write([trees.deleteRange("")])
  expect(trees.table.rows.size).toBe(0)
})

test.each(seedRange(12, { fixed: 3 }))(
  "counts and first versions equal those of a scan, also under memtables (seed %d)",
  (seed) => {
    const random = randomOf(seed)
    Object.assign(blockLimits, { bytes: 300, valueBytes: 40 })
    const trees = new Trees("write")
    // Like real timestamps, these are too large for a double.
    const stamp = (ts: number) =>
      text(new Uint8Array(new BigUint64Array([~((1n << 59n) + 40n * BigInt(ts))]).buffer).reverse())
    const batch = (size: number, newest: number): Array<TreeOp> => {
      const [from, width] = [random(2) * random(400), 400 >> random(4)]
      const keys = times(size, () => name(random(8) === 0 ? 100 : from + random(width)) + stamp(random(newest)))
      const stored = [...trees.model.keys()]
      const collected = times(stored.length === 0 ? 0 : size >> 3, () => trees.delete(stored[random(stored.length)]!))
      return [...keys.sort().map((key) => trees.put(key, "PPPDLR"[random(6)]! + "v".repeat(random(50)))), ...collected]
    }
    trees.write(batch(700, 60))
    trees.write(batch(100, 70))
    const memtables: Array<MemTable> = []
    for (const size of [0, 1 + random(5), random(200)]) {
      const ops = batch(size, 80)
      trees.note(ops)
      memtables.unshift(new MemTable())
      memtables[0]!.write(ops as Array<WriteOp>)
      const view = new LayeredView(() => memtables.map(({ families }) => families), readerOf(trees.table))
      const all = trees.between()
      for (let i = 0; i < 25; i++) {
        const ts = stamp(random(2) === 0 ? 90 : random(80))
        const [start, end] = [name(random(200)), random(3) === 0 ? "" : name(200 + random(600))]
        const [countMax, rowsMax] = [random(2) === 0 ? 1e9 : 1 + random(100), random(2) === 0 ? 1e9 : 100 + random(99)]
        const counted = view.countLive({ start: bytes(start), end: bytes(end), ts: bytes(ts), countMax, rowsMax })!
        const until = counted.rest === undefined ? end : text(counted.rest)
        const changes = all.filter(
          ([key, value]) => key >= start && (until === "" || key < until) && /^[PD]/.test(value)
        )
        const visible = changes.filter(([key]) => key.slice(-8) >= ts)
        const newest = new Map(visible.toReversed().map(([key, value]) => [key.slice(0, -8), value[0]]))
        expect(counted.count).toBe([...newest.values()].filter((letter) => letter === "P").length)
        expect(counted.count).toBeLessThanOrEqual(countMax)
        if (visible.length < changes.length) expect(counted.hasNewer).toBe(true)
        if (countMax === 1e9 && rowsMax === 1e9) expect(counted.rest).toBeUndefined()

        const range = { start: bytes(start), end: bytes(end), ts: bytes(ts), countMax: 1e9, rowsMax: 1e9 }
        const old = view.countLive({ ...range, stopsAtNewer: true })
        const [newer] =
          trees.between(start, end).find(([key, value]) => key.slice(-8) < ts && /^[PD]/.test(value)) ?? []
        expect(old === undefined ? start : old.rest && text(old.rest)).toBe(newer?.slice(0, -8))
        expect(old?.hasNewer).not.toBe(true)
      }
      const keys = times(420, (i) => bytes(name(i)))
      expect(view.firstVersions(keys).map((row) => row && [text(row.key), text(row.value)])).toEqual(
        keys.map(
          (key) => all.find(([one]) => one >= text(key) && one < text(afterVersions(key))) as Array<string> | undefined
        )
      )
    }
  }
)

test("a count reads only the edges of its range", () => {
  const trees = new Trees("write")
  trees.write(times(20_000, (i) => trees.put(`${name(i)}${"\xff".repeat(8)}`, "Pvalue")))
  const view = new LayeredView(() => [], readerOf(trees.table))
  const options = { start: bytes(name(7)), end: bytes(name(19_007)), ts: new Uint8Array(8), rowsMax: 512 }
  expect(view.countLive({ ...options, countMax: 1e9 })).toMatchObject({ count: 19_000, rest: undefined })
  expect(view.countLive({ ...options, countMax: 9_000 })).toMatchObject({ count: 9_000, rest: bytes(name(9_007)) })
  expect(trees.table.statements).toBeLessThan(12)
})

test("a count beside a memtable reads the changed leaves in batches, and only the rows of the changed keys", () => {
  const trees = new Trees("write")
  const version = (i: number, ts: number) => `${name(i)}${"\xff".repeat(7)}${String.fromCharCode(255 - ts)}`
  trees.write(times(10_000, (i) => trees.put(version(2 * i, 1), "Pvalue")))
  // In turn: an insert, an update, a delete and a rollback.
  const memtable = new MemTable()
  memtable.write(
    times(40, (i) => trees.put(version(500 * i + Number(i % 4 === 0), 2), "PPDR"[i % 4]!)) as Array<WriteOp>
  )
  memtable.write([trees.delete(version(1_234, 1))] as Array<WriteOp>)
  const table = trees.table.copy()
  const view = new LayeredView(() => [memtable.families], readerOf(table))
  const counted = view.countLive({ start: none, end: none, ts: new Uint8Array(8), countMax: 1e9, rowsMax: 1_500 })
  expect(counted).toMatchObject({ count: 9_999, rest: undefined })
  expect(table.statements).toBeLessThan(8)
  const options = { start: none, end: none, ts: new Uint8Array(8), countMax: 1e9, rowsMax: 1_500, stopsAtNewer: true }
  // A search for newer versions looks only at the memtable's entries.
  expect(view.countLive(options)).toMatchObject({ rows: 41, rest: undefined })
})

test("a count stops at its limit, also in a leaf to which a memtable adds keys", () => {
  Object.assign(blockLimits, { bytes: 300, valueBytes: 40 })
  const [trees, memtable] = [new Trees("write"), new MemTable()]
  const put = (i: number) => trees.put(name(i) + "\xff".repeat(8), "P")
  trees.write(times(60, (i) => put(2 * i)))
  memtable.write(times(60, (i) => put(2 * i + 1)) as Array<WriteOp>)
  const view = new LayeredView(() => [memtable.families], readerOf(trees.table))
  const options = { start: none, end: none, ts: new Uint8Array(8), rowsMax: 1e9 }
  for (let countMax = 1; countMax < 120; countMax++)
    expect(view.countLive({ ...options, countMax })).toMatchObject({ count: countMax, rest: bytes(name(countMax)) })
})

test("a read of many keys fetches their leaves together, and a full cache admits a leaf at its second read", () => {
  const trees = new Trees("default")
  trees.write(times(6_000, (i) => trees.put(name(i), order(i))))
  const table = trees.table.copy()
  const reader = readerOf(table)
  const keys = times(30, (i) => name(199 * i))
  expect(reader.getMany("default", keys.map(bytes)).map((value) => text(value!))).toEqual(
    times(30, (i) => order(199 * i))
  )
  expect(table.statements).toBeLessThan(8)
  const cached = readerOf(table, new BlockCache(100_000))
  cached.getMany(
    "default",
    times(600, (i) => bytes(name(10 * i)))
  )
  const statementsOfGet = (): number => {
    const before = table.statements
    cached.get("default", bytes(name(3_000)))
    return table.statements - before
  }
  expect(times(3, statementsOfGet)).toEqual([1, 1, 0])
})

test("a load in steps fills its blocks, and blocks merge when their rows are deleted", () => {
  const trees = new Trees("default")
  const rows = times(6_000, (i) => trees.put(name(i), order(i)))
  trees.note(rows)
  for (let at = 0; at < rows.length; at += 100) new TreeWriter(trees.table).write(rows.slice(at, at + 100))
  const full = trees.table.rows.size
  expect(full * blockLimits.bytes).toBeLessThan(sizeOf(trees.between()) / 3)
  for (let at = 0; at < 6_000; at += 50) trees.write(times(48, (i) => trees.delete(name(at + i))))
  expect(trees.table.rows.size).toBeLessThan(full / 5)
  expect(scanOf(readerOf(trees.table), "default")).toEqual(trees.between())
  trees.expectNoLeaks()
})

test("a range delete reads no covered leaf, and takes bounded steps", () => {
  const trees = new Trees("default")
  trees.write(times(10_000, (i) => trees.put(name(i), "v".repeat(90))))
  const { rows } = trees.table
  const ops = [trees.deleteRange(name(10), name(9_990))]
  const before = rows.size
  expect(trees.writer.clear(ops, 100).hasMore).toBe(true)
  expect(before - rows.size).toBeWithin(95, 105)
  while (trees.writer.clear(ops, 100).hasMore);
  expect(trees.table.statements).toBeLessThan(before / 8)
  expect(rows.size).toBeLessThanOrEqual(3)
})

test("a scan reads values with their own rows in batches, and its visitor may read other leaves", () => {
  const trees = new Trees("default")
  const random = randomOf(seedOr(1))
  const values = times(1_500, () => noise(random, 520))
  trees.write(values.map((value, i) => trees.put(name(i), value)))
  const reader = readerOf(trees.table)
  expect(scanOf(reader, "default")).toHaveLength(1_500)
  expect(trees.table.statements).toBeLessThan(60)
  const seen: Array<string> = []
  reader.cursor("default", { start: none, end: none, limit: 400 }, (row) => {
    reader.get("default", bytes(name((seen.length * 211) % 1_500)))
    return seen.push(text(row.key()) + text(row.readValue!())) < 400
  })
  expect(seen).toEqual(times(400, (i) => name(i) + values[i]!))
})

test("the cache tells two versions of a leaf apart although their checksums are equal", () => {
  const [older, cache] = [new Trees("default"), new BlockCache(40_000)]
  older.write([older.put("k", "old value")])
  const sumOf = ({ rows }: MapTable) => loneBlock(rows.get(1)!)!.sum
  const withValue = (bits: number): MapTable => {
    const trees = new Trees("default", older.table.copy())
    // The leaf and the root swap their rows at each write.
    trees.write([trees.put("k", "between")])
    trees.write([trees.put("k", `new ${text(new Uint8Array(Int32Array.of(bits).buffer))}`)])
    return trees.table
  }
  // A CRC is linear, so Gaussian elimination finds the four bytes that give the old checksum.
  const base = sumOf(withValue(0))
  const terms = times(32, (i) => ({ bits: 1 << i, sum: sumOf(withValue(1 << i)) ^ base }))
  const wanted = { bits: 0, sum: sumOf(older.table) ^ base }
  for (const [i, pivot] of terms.entries())
    for (const term of [...terms.slice(i + 1), wanted])
      if (term.sum & pivot.sum & -pivot.sum)
        Object.assign(term, { bits: term.bits ^ pivot.bits, sum: term.sum ^ pivot.sum })
  const newer = withValue(wanted.bits)
  expect(sumOf(newer)).toBe(sumOf(older.table))
  for (const table of [older.table, newer, older.table])
    expect(scanOf(readerOf(table, cache), "default")).toEqual(scanOf(readerOf(table), "default"))
})

test("a write leaves the blocks below other parents in the cache", () => {
  Object.assign(blockLimits, { bytes: 300, valueBytes: 40 })
  const [trees, cache] = [new Trees("default"), new BlockCache(1_000_000)]
  trees.write(times(1_000, (i) => trees.put(name(i), "value")))
  const statementsOfGets = (): number => {
    const table = trees.table.copy()
    const reader = readerOf(table, cache)
    for (let i = 0; i < 1_000; i++) reader.get("default", bytes(name(i)))
    return table.statements
  }
  const [cold, warm] = [statementsOfGets(), statementsOfGets()]
  trees.write([trees.put(name(0), "other")])
  expect(warm).toBe(0)
  expect(statementsOfGets()).toBeLessThan(cold / 4)
})

test("a cached leaf keeps its slot during a scan, whose visitor reads other leaves and newer versions", () => {
  const [trees, cache] = [new Trees("default"), new BlockCache(0)]
  const fill = (letter: string) => trees.write(times(400, (i) => trees.put(name(i), letter.repeat(90))))
  fill("a")
  const [older, rows] = [readerOf(trees.table.copy(), cache), trees.between()]
  fill("b")
  const newer = readerOf(trees.table, cache)
  older.get("default", bytes(name(0)))
  const seen: Rows = []
  older.cursor("default", { start: none, end: none, limit: 20 }, (row) => {
    newer.get("default", bytes(name(seen.length * 20)))
    return seen.push([text(row.key()), text(row.value())]) < 20
  })
  expect(seen).toEqual(rows.slice(0, 20))
})

test("blocks and long values may come from another realm, as under jest", () => {
  Object.assign(blockLimits, { bytes: 300, valueBytes: 40 })
  const trees = new Trees("default")
  const rows: Rows = times(100, (i) => [name(i), "v".repeat(i % 2 === 0 ? 10 : 50)])
  trees.write(rows.map(([key, value]) => trees.put(key, value)))
  const [table, foreign] = [trees.table.copy(), runInNewContext("Uint8Array")]
  table.read = (id) => foreign.from(trees.table.read(id))
  table.readMany = (ids) => foreign.from(trees.table.readMany(ids))
  const reader = readerOf(table)
  expect(scanOf(reader, "default")).toEqual(rows)
  const keys = rows.map(([key]) => bytes(key))
  for (const values of [reader.getMany("default", keys), keys.map((key) => reader.get("default", key))])
    expect(values.map((value) => text(value!))).toEqual(rows.map(([, value]) => value))
})

test("the largest value is stored", () => {
  const table = new MapTable()
  const [key, value] = [bytes("k"), new Uint8Array(engineLimits.valueBytesMax).fill(7)]
  new TreeWriter(table).write([{ type: "put", cf: "raft", key, value }])
  expect(Buffer.compare(readerOf(table).get("raft", key)!, value)).toBe(0)
})

test("a scan that may cut puts reads only the long values of other records, and fails at a lost one", () => {
  const random = randomOf(seedOr(1))
  const trees = new Trees("write")
  const version = (i: number) => name(i) + "\xff".repeat(8)
  const values = [`P${noise(random, 900)}`, "Pshort", `L${noise(random, 900)}`, `P${noise(random, 900)}`]
  trees.write(values.map((value, i) => trees.put(version(i), value)))
  const reader = readerOf(trees.table, new BlockCache(100_000))
  const valuesOf = (mayCutPuts: boolean) => scanOf(reader, "write", { mayCutPuts }).map(([, value]) => value)
  expect(valuesOf(false)).toEqual(values)
  expect(valuesOf(true)).toEqual(["P", "Pshort", values[2], "P"])
  trees.table.statements = 0
  expect(scanOf(reader, "write", { mayCutPuts: true, end: bytes(version(2)) })).toHaveLength(2)
  expect(trees.table.statements).toBe(0)
  trees.write([{ type: "damagedValue", cf: "write", key: bytes(version(3)) }])
  expect(() => scanOf(readerOf(trees.table), "write", { mayCutPuts: true })).toThrow(
    expect.objectContaining({ reason: "corrupt", key: bytes(version(3)) })
  )
})
