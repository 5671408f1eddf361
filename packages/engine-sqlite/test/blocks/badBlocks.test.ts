/** No bad row of the table gives a wrong answer, harms other keys than its own, or stops a flush. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { EngineError, LayeredView, MemTable, type WriteOp } from "@reefkv/engine"
import { blockLimits } from "../../src/blocks/Block.ts"
import type { Finding } from "../../src/blocks/BlockTable.ts"
import { loneBlock } from "../../src/blocks/loneBlock.ts"
import { Roots } from "../../src/blocks/Roots.ts"
import { type TreeOp, TreeWriter } from "../../src/blocks/TreeWriter.ts"
import { copyStep, damagedRanges } from "../../src/blocks/walk.ts"
import { bytes, findingsIn, MapTable, none, readerOf, scanOf, Trees, text, times } from "./trees.ts"

const usualLimits = { ...blockLimits }
beforeEach(() => Object.assign(blockLimits, { bytes: 250, valueBytes: 40 }))
afterEach(() => Object.assign(blockLimits, usualLimits))

const cf = "default"
const names = times(120, (i) => `k${100 + i}`)
const everything = { cf, start: none, end: undefined } as const
const boundsOf = ({ end, start }: Finding) => [text(start), text(end ?? none)] as const

/** Returns a tree of four levels, and the table's rows before its last write. */
const filled = () => {
  const trees = new Trees(cf)
  const fill = (round: string) =>
    trees.write(names.map((key, i) => trees.put(key, round + key.repeat(i % 9 === 0 ? 12 : 3))))
  fill("a")
  const older = trees.table.copy().rows
  fill("b")
  return { trees, older }
}

const cloneOf = ({ model, table }: Trees): Trees => {
  const trees = new Trees(cf, table.copy())
  for (const [key, value] of model) trees.model.set(key, value)
  return trees
}

const errorOf = (read: () => unknown): EngineError => {
  try {
    read()
  } catch (error) {
    if (error instanceof EngineError) return error
    throw error
  }
  throw new Error("the read has succeeded")
}

/** The rows beside `[start, end)` are right, and reads within it throw. */
const expectOnlyLost = (trees: Trees, start: string, end: string): void => {
  const reader = readerOf(trees.table)
  if (start !== "")
    expect(scanOf(reader, cf, { end: bytes(start), reverse: true })).toEqual(trees.between("", start).reverse())
  if (end !== "") expect(scanOf(reader, cf, { start: bytes(end) })).toEqual(trees.between(end))
  for (const read of [() => scanOf(reader, cf), () => reader.get(cf, bytes(start))]) {
    const { key, range, ...error } = errorOf(read)
    expect(error).toMatchObject({ reason: "corrupt", cf })
    expect(text(key ?? range!.start)).toBe(start)
    if (range !== undefined && end !== "") expect(text(range.end) <= end).toBe(true)
  }
}

test("each flipped, outdated, misplaced or missing row is noticed, stays within its bounds, and can be deleted", () => {
  const { older, trees: healthy } = filled()
  const ids = [...healthy.table.rows.keys()]
  for (const [i, id] of ids.entries()) {
    const { rows } = healthy.table
    const flipped = rows.get(id)!.slice()
    flipped[(i * 7) % flipped.length]! ^= 1 << (i % 8)
    for (const bad of [flipped, older.get(id), rows.get(ids[(i + 1) % ids.length]!)]) {
      const trees = cloneOf(healthy)
      if (bad === undefined) trees.table.rows.delete(id)
      else trees.table.rows.set(id, bad)
      const found = findingsIn(trees.table, cf)
      expect(found).toHaveLength(1)
      const [start, end] = boundsOf(found[0]!)
      expectOnlyLost(trees, start, end)
      if (bad !== flipped) continue

      if (found[0]!.isValue) trees.write([trees.put(start, "new")])
      else {
        // Deleting the neighbours does not widen the damage, and writing into it does not hide it.
        trees.write(
          names.filter((key, at) => at % 8 > 0 && (key < start || (end !== "" && key >= end))).map(trees.delete)
        )
        expect(findingsIn(trees.table, cf).map(boundsOf)).toEqual([[start, end]])
        expect(trees.write(["", ...names].map((key) => trees.put(key, "new"))).map(boundsOf)).toEqual([[start, end]])
        expect(damagedRanges(trees.table).map(boundsOf)).toEqual([[start, end]])
        expectOnlyLost(trees, start, end)
        trees.write([trees.deleteRange(start, end)])
      }
      expect(findingsIn(trees.table, cf)).toEqual([])
      expect(scanOf(readerOf(trees.table), cf)).toEqual(trees.between())
    }
  }
})

test("a range delete clears a damaged range only for the keys that it covers", () => {
  const { trees } = filled()
  trees.write([{ type: "damagedRange", cf, start: bytes("k110"), end: bytes("k190") }])
  trees.write([trees.deleteRange("k130", "k140"), trees.deleteRange("k180", "k200"), trees.put("k135", "new")])
  expect(damagedRanges(trees.table).map(boundsOf)).toEqual([
    ["k110", "k130"],
    ["k140", "k180"]
  ])
  expect(scanOf(readerOf(trees.table), cf, { start: bytes("k130"), end: bytes("k140") })).toEqual([["k135", "new"]])
  trees.expectNoLeaks()
})

test("a copy keeps damaged ranges with their rows, and lost values", () => {
  const { trees } = filled()
  trees.write([
    { type: "damagedRange", cf, start: bytes("k110"), end: bytes("k150") },
    { type: "damagedValue", cf, key: bytes("k160") },
    trees.put("k120", "written later")
  ])
  const copy = new MapTable()
  for (let start: Uint8Array | undefined = none; start !== undefined;) {
    const step = copyStep(trees.table, { ...everything, start }, 300)
    new TreeWriter(copy).write(step.ops)
    start = step.next
  }
  expect(findingsIn(copy, cf, 1e9).map(boundsOf)).toEqual([
    ["k110", "k150"],
    ["k160", "k160\0"]
  ])
  const kept = copyStep(copy, everything, 1e9).ops.flatMap((op) =>
    op.type === "put" ? [[text(op.key), text(op.value)]] : []
  )
  expect(kept).toEqual(trees.between().filter(([key]) => key !== "k160") as Array<[string, string]>)
})

test("an unreadable leaf is not given up for a write, but a range delete passes it at the third attempt", () => {
  const { trees } = filled()
  const { table, writer } = trees
  const leafOf = (key: string) =>
    [...table.rows].find(([, data]) =>
      loneBlock(data)
        ?.rows()
        .some((row) => text(row.key) === key)
    )![0]
  for (const key of ["k130", "k150", "k170", "k210"]) table.unreadable.add(leafOf(key))
  expect(errorOf(() => readerOf(table).get(cf, bytes("k150")))).toMatchObject({ cf, isUnreadable: true })
  expect(findingsIn(table, cf).map((one) => one.isUnreadable)).toEqual([true, true, true, true])
  expect(() => copyStep(table, everything, 1e9)).toThrow("malformed")
  const fails = (ops: Parameters<TreeWriter["write"]>[0]) => {
    const { roots, rows } = table.copy()
    expect(() => writer.write(ops)).toThrow("malformed")
    Object.assign(table, { roots, rows })
  }
  const ops = [trees.deleteRange("k110", "k190")]
  fails(ops)
  fails(ops)
  trees.write(ops)
  expect(Roots.parse(table.roots).hasLeaks).toBe(true)
  expect(scanOf(readerOf(table), cf, { end: bytes("k195") })).toEqual(trees.between("", "k195"))
  fails([trees.put("k210", "new")])
})

test("a scan does not reach damage that a memtable has deleted", () => {
  const { trees } = filled()
  trees.write([{ type: "damagedRange", cf, start: bytes("k120"), end: bytes("k160") }])
  const memtables = [
    [trees.deleteRange("k140", "k160")],
    [trees.deleteRange("k120", "k145"), trees.put("k130", "new")]
  ].map((ops) => {
    const memtable = new MemTable()
    memtable.write(ops as Array<WriteOp>)
    trees.note(ops)
    return memtable.families
  })
  const view = new LayeredView(() => memtables.toReversed(), readerOf(trees.table))
  expect(scanOf(view, cf)).toEqual(trees.between())
  expect(scanOf(view, cf, { reverse: true })).toEqual(trees.between().reverse())
})

test("a count fails at a damaged range, and stops at a lost value", () => {
  const countWith = (damage: TreeOp) => {
    const trees = new Trees("write")
    trees.write([...names.map((key) => trees.put(key + "\xff".repeat(8), "P")), damage])
    const options = { start: none, end: none, ts: new Uint8Array(8), countMax: 1e9, rowsMax: 1e9 }
    return new LayeredView(() => [], readerOf(trees.table)).countLive(options)
  }
  expect(
    errorOf(() => countWith({ type: "damagedRange", cf: "write", start: bytes("k150"), end: bytes("k160") }))
  ).toMatchObject({ reason: "corrupt", cf: "write" })
  expect(countWith({ type: "damagedValue", cf: "write", key: bytes(`k150${"\xff".repeat(8)}`) })).toMatchObject({
    count: 50,
    rest: bytes("k150")
  })
})

test("every changed digit of the roots is noticed", () => {
  const { roots } = filled().trees.table
  for (let at = 0; at < roots.length; at++)
    expect(() => Roots.parse(roots.slice(0, at) + (roots[at] === "0" ? "1" : "0") + roots.slice(at + 1))).toThrow(
      "roots"
    )
})
