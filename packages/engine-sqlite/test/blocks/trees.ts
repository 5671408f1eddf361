/** Trees in a table in memory, and a sorted map as their model. */
import { expect } from "bun:test"
import type { ColumnFamily, FileView, ScanOptions } from "@reefkv/engine"
import { BlockCache } from "../../src/blocks/BlockCache.ts"
import type { BlockTable, Finding } from "../../src/blocks/BlockTable.ts"
import { loneBlock, rootRef } from "../../src/blocks/loneBlock.ts"
import { Roots } from "../../src/blocks/Roots.ts"
import { TreeReader } from "../../src/blocks/TreeReader.ts"
import { type TreeOp, TreeWriter } from "../../src/blocks/TreeWriter.ts"
import { verifyStep } from "../../src/blocks/walk.ts"

export const none = new Uint8Array(0)
export const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"))
export const text = (data: Uint8Array): string => Buffer.from(data).toString("latin1")
export const times = <A>(length: number, make: (i: number) => A): Array<A> => Array.from({ length }, (_, i) => make(i))

/** Returns a generator of integers below its argument. */
export const randomOf = (seed: number) => {
  let state = seed
  return (below: number): number => {
    state = (state + 0x9e3779b9) | 0
    let x = Math.imul(state ^ (state >>> 16), 0x85ebca6b)
    x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35)
    return ((x ^ (x >>> 16)) >>> 0) % below
  }
}

export class MapTable implements BlockTable {
  rows = new Map<number, Uint8Array>()
  roots = new Roots().toText()
  readonly unreadable = new Set<number>()
  statements = 0

  readRoots(): string {
    return this.roots
  }
  writeRoots(roots: string): void {
    this.roots = roots
  }
  read(id: number): Uint8Array | undefined {
    this.statements++
    return this.touch(id)?.slice()
  }
  readMany(ids: ReadonlyArray<number>): Uint8Array {
    this.statements++
    return Buffer.concat(ids.map((id) => this.touch(id) ?? none))
  }
  write(id: number, data: Uint8Array): void {
    this.touch(id)
    this.rows.set(id, new Uint8Array(data))
  }
  delete(id: number): boolean {
    this.touch(id)
    return this.rows.delete(id)
  }
  copy(): MapTable {
    return Object.assign(new MapTable(), { rows: new Map(this.rows), roots: this.roots })
  }
  private touch(id: number): Uint8Array | undefined {
    if (this.unreadable.has(id)) throw Object.assign(new Error("malformed"), { code: "SQLITE_CORRUPT" })
    return this.rows.get(id)
  }
}

export type Rows = Array<readonly [key: string, value: string]>

export const scanOf = (view: Pick<FileView, "cursor">, cf: ColumnFamily, options: Partial<ScanOptions> = {}): Rows => {
  const found: Array<readonly [Uint8Array, Uint8Array]> = []
  const all = { start: none, end: none, limit: Number.POSITIVE_INFINITY, ...options }
  view.cursor(cf, all, (row) => found.push([row.key(), row.readValue?.() ?? row.value()]) < all.limit)
  // The results are converted only now, because they must outlast the reads that follow them.
  return found.map(([key, value]) => [text(key), text(value)])
}

export const readerOf = (table: MapTable, cache = new BlockCache(0)): TreeReader =>
  new TreeReader(table, cache, "data.db", () => {})

export const findingsIn = (table: MapTable, cf: ColumnFamily, stepBytes = 4_000): Array<Finding> => {
  const found: Array<Finding> = []
  for (let start: Uint8Array | undefined = none; start !== undefined;) {
    const step = verifyStep(table, { cf, start, end: undefined }, stepBytes)
    found.push(...step.found)
    start = step.next
  }
  return found
}

export class Trees {
  readonly table: MapTable
  readonly writer: TreeWriter
  readonly cf: ColumnFamily
  readonly model = new Map<string, string>()

  constructor(cf: ColumnFamily, table = new MapTable()) {
    this.cf = cf
    this.table = table
    this.writer = new TreeWriter(table)
  }

  put = (key: string, value: string): TreeOp => ({ type: "put", cf: this.cf, key: bytes(key), value: bytes(value) })
  delete = (key: string): TreeOp => ({ type: "delete", cf: this.cf, key: bytes(key) })
  deleteRange = (start: string, end = ""): TreeOp =>
    end === ""
      ? { type: "deleteFrom", cf: this.cf, start: bytes(start) }
      : { type: "deleteRange", cf: this.cf, start: bytes(start), end: bytes(end) }

  write(ops: ReadonlyArray<TreeOp>): ReadonlyArray<Finding> {
    this.note(ops)
    return this.writer.write(ops)
  }

  /** Applies the operations to the model only. */
  note(ops: ReadonlyArray<TreeOp>): void {
    for (const op of ops) {
      if (op.type === "put") this.model.set(text(op.key), text(op.value))
      else if (op.type === "delete") this.model.delete(text(op.key))
      else if (op.type === "deleteRange" || op.type === "deleteFrom")
        for (const [key] of this.between(text(op.start), "end" in op ? text(op.end) : "")) this.model.delete(key)
    }
  }

  between(start = "", end = ""): Rows {
    return [...this.model]
      .filter(([key]) => key >= start && (end === "" || key < end))
      .sort(([a], [b]) => (a < b ? -1 : 1))
  }

  expectNoLeaks(): void {
    const reached: Array<number> = []
    const visit = (id: number): void => {
      if (id === 0) return
      reached.push(id)
      const block = loneBlock(this.table.rows.get(id)!)!
      expect([block.id, block.cf]).toEqual([id, this.cf])
      for (const child of block.children()) visit(child.id)
      for (const { value } of block.rows()) if ("id" in value) reached.push(value.id)
    }
    visit(rootRef(Roots.parse(this.table.roots), this.cf).id)
    expect(reached.sort()).toEqual([...this.table.rows.keys()].sort())
  }
}
