/** Single summary blocks: how they are built, joined, marked and dropped, and how much memory the summary counts. */
import { describe, expect, test } from "bun:test"
import type { WriteCommand } from "@reefkv/core"
import { RowCursor } from "@reefkv/engine"
import { appendTimestamp, EMPTY, mapKey } from "@reefkv/wire"
import { type Block, caughtUp, joined, memoryOf, openEnd } from "../../src/mvcc/summary/Block.ts"
import { BlockBuilder } from "../../src/mvcc/summary/BlockBuilder.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { keyNamed, region } from "../support/MvccRegion.ts"
import { bytes } from "../support/world.ts"

const limits = { rowsMax: 40, rowsMin: 4, changedMax: 2, bytesMax: 1e6 }
const block = (start: string, end: string, part: Partial<Block> = {}): Block => {
  const contents = { ts: 10n, deletedTs: 5n, count: 1, keys: [start], isListed: true }
  return { start, end, ...contents, changed: undefined, rows: 20, usedAt: 0, ...part }
}
const unlisted = { isListed: false }

describe("joining", () => {
  test("neighbours add their counts and keep the later timestamps", () => {
    const [left, right] = [block("a", "c", { keys: ["a", "b"], count: 2 }), block("c", "e", { ts: 12n, deletedTs: 3n })]
    const both = block("a", "e", { ts: 12n, count: 3, keys: ["a", "b", "c"], rows: 40 })
    expect(joined(left, right, limits)).toEqual(both)
    expect(joined({ ...left, ...unlisted }, { ...right, ...unlisted }, limits)?.keys).toEqual(["a", "c"])
  })

  test.each([
    ["a gap", { end: "b" }, {}],
    ["too many rows", { rows: 21 }, {}],
    ["different forms", {}, unlisted],
    ["changed keys on the left", { changed: new Set(["a"]) }, {}],
    ["changed keys on the right", {}, { changed: new Set(["c"]) }],
    ["too many keys to list", { count: 10 }, {}]
  ])("%s prevent it", (_, left, right) => {
    expect(joined(block("a", "c", left), block("c", "e", right), limits)).toBeUndefined()
  })
})

test.each([true, false])("a block catches up with the writes that a read can see (listed: %p)", (isListed) => {
  const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => mapKey(keyNamed(name).stored))
  const on = region().version(9n, {}, "b").version(9n, {}, "c")
  on.version(20n, {}, "a").version(15n, { type: "delete" }, "b").version(31n, {}, "d")
  const before = block("", openEnd, { count: 2, keys: [b, c], changed: new Set([a, b, d]), isListed })
  const after = { ...before, ts: 20n, deletedTs: 15n, keys: [a, c], changed: new Set([d]), rows: 22 }
  expect(caughtUp(before, on.reader.view, 30n, limits)).toEqual(after)
})

test.each([false, true])("a builder lists the live keys in ascending order (reverse: %p)", (reverse) => {
  const builder = new BlockBuilder(reverse ? "z" : "a", reverse, limits)
  const rows = [
    ["b", 7n, "P", false],
    ["c", 8n, "D", true],
    ["d", 6n, "D", true],
    ["e", 9n, "P", false]
  ] as const
  const add = (name: string, ts: bigint, letter: string, hasNewer: boolean) => {
    const row = new RowCursor()
    row.setKey(appendTimestamp(bytes(name), ts))
    row.setValue(bytes(letter))
    builder.add(row, 2, row, hasNewer)
  }
  expect(builder.build(builder.reached)).toBeUndefined()
  for (const row of reverse ? rows.toReversed() : rows) add(...row)
  const contents = { ts: 9n, deletedTs: 8n, count: 2, keys: ["b", "e"], changed: new Set(["c", "d"]), rows: 8 }
  expect(builder.build(reverse ? "a" : "z")).toEqual(block("a", "z", contents))
  add(reverse ? "a" : "f", 1n, "D", true)
  expect(builder.build(reverse ? "a" : "z")).toBeUndefined()
})

describe("the summary", () => {
  const put = (name: string, ts = 20n): WriteCommand => {
    return { type: "put", cf: "write", key: appendTimestamp(bytes(name), ts), value: EMPTY }
  }
  const collect = (name: string) => ({ ...put(name), type: "delete", safePoints: [] })
  const deleteRange = (start: string, end: string, cf = "write") => {
    return { type: "deleteRange", cf, start: bytes(start), end: bytes(end) }
  }
  const apply = (summary: BlockSummary, ...writes: Array<WriteCommand>) => {
    summary.onApply(1, writes)
    summary.onWritten()
  }
  /** Describes the blocks as "start-end changed keys", and checks that the summary counts exactly their memory. */
  const contentsOf = (summary: BlockSummary): string => {
    const { close, known } = summary.forScan(1)
    close()
    expect(summary.bytes).toBe(known.reduce((sum, one) => sum + memoryOf(one), 0))
    return known.map(({ changed = [], end, start }) => [`${start}-${end}`, ...changed].join(" ")).join(", ")
  }
  const holding = (blocks: ReadonlyArray<Block>, bytesMax = 1e6): BlockSummary => {
    const summary = new BlockSummary({ ...limits, bytesMax })
    const scan = summary.forScan(1)
    scan.add(blocks)
    scan.close()
    return summary
  }

  test.each([
    ["keys of the block are marked once", {}, [put("a"), put("b"), put("b"), put("e"), put("f")], "b-f b e"],
    ["too many changed keys", {}, [put("b"), put("c"), put("d")], ""],
    ["another column family", {}, [{ ...put("b"), cf: "default" }, deleteRange("a", "z", "default")], "b-f"],
    ["a key that is only a timestamp", {}, [put("")], "b-f"],
    ["a late commit in a listed block", {}, [put("b", 10n)], "b-f b"],
    ["a late commit in a counted block", unlisted, [put("b", 10n)], ""],
    ["a new commit in a counted block", unlisted, [put("b", 11n)], "b-f b"],
    ["a raw delete in a counted block", unlisted, [{ ...put("b"), type: "delete" }], ""],
    ["GC of an unchanged key", unlisted, [collect("b")], "b-f"],
    ["GC of a changed key", unlisted, [put("b"), collect("b")], ""],
    ["GC that leaves dead rows", { rows: 3 }, [collect("b")], "b-f"],
    ["GC of the last dead row", { rows: 2 }, [collect("b")], ""],
    ["an open range deletion", {}, [deleteRange("e", "")], ""]
  ])("%s, after or during the scan", (_, part, writes, expected) => {
    const after = holding([block("b", "f", part)])
    apply(after, ...writes)
    expect(contentsOf(after)).toBe(expected)

    for (const isWritten of [false, true]) {
      const during = new BlockSummary(limits)
      const scan = during.forScan(1)
      during.onApply(1, writes)
      if (isWritten) during.onWritten()
      during.forScan(1).close()
      scan.add([block("b", "f", part)])
      expect(contentsOf(during)).toBe(expected)
    }
  })

  test("a range deletion keeps the blocks that only touch it", () => {
    const summary = holding([block("a", "b", { rows: 40 }), block("b", "c"), block("c", "d", { rows: 40 })])
    apply(summary, deleteRange("b", "c"))
    expect(contentsOf(summary)).toBe("a-b, c-d")
  })

  test("writes before a scan are not marked in its blocks", () => {
    const summary = new BlockSummary(limits)
    summary.forScan(1)
    apply(summary, put("b"))
    summary.forScan(1).add([block("b", "f")])
    expect(contentsOf(summary)).toBe("b-f")
  })

  test("a changed region loses its blocks, and those of running scans", () => {
    const summary = holding([block("a", "b")])
    const scan = summary.forScan(1)
    summary.forget(1)
    scan.add([block("c", "d")])
    expect(contentsOf(summary)).toBe("")
  })

  test("a block is joined with both neighbours, and dropped beyond twice the limit of rows", () => {
    const small = { rows: 10 }
    const blocks = [block("a", "b", small), block("c", "d", small), block("b", "c", small)]
    expect(contentsOf(holding([...blocks, block("e", "f", { rows: 80 }), block("g", "h", { rows: 81 })]))).toBe(
      "a-d, e-f"
    )
  })

  test("beyond the memory limit, the blocks that save the fewest rows are evicted", () => {
    const blocks = () => [block("a", "b", { rows: 30 }), block("c", "d", { rows: 10 }), block("e", "f")]
    const all = 3 * memoryOf(block("a", "b"))
    expect(contentsOf(holding(blocks(), all - 1))).toBe("a-b, e-f")
    const full = holding(blocks(), all)
    expect(contentsOf(full)).toBe("a-b, c-d, e-f")
    apply(full, put("a"))
    expect([contentsOf(full), full.forScan(1).evictions]).toEqual(["a-b a, e-f", 1])
  })
})
