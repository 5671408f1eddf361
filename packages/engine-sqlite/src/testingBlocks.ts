/** Reads, changes and damages the rows in `data.db` of a closed store, without the engine. For tests only. */
import { allFamilies, type ColumnFamily, equalBytes } from "@reefkv/engine"
import Database from "better-sqlite3"
import { blockLimits, noBytes } from "./blocks/Block.ts"
import type { BlockTable } from "./blocks/BlockTable.ts"
import { type LoneBlock, loneBlock } from "./blocks/loneBlock.ts"
import { Roots } from "./blocks/Roots.ts"
import { type TreeOp, TreeWriter } from "./blocks/TreeWriter.ts"
import { copyStep } from "./blocks/walk.ts"
import { pageBytes } from "./contract/options.ts"

export interface StoredRow {
  readonly cf: ColumnFamily
  readonly key: Uint8Array
  readonly value: Uint8Array
}
/** Selects the rows whose key or value contains it. */
export type Mark = string | Uint8Array

const isMarked = ({ key, value }: { readonly key: Uint8Array; readonly value: unknown }, mark: Mark): boolean =>
  [key, value].some((bytes) => bytes instanceof Uint8Array && Buffer.from(bytes).includes(mark))

const withTable = <A>(path: string, use: (table: BlockTable) => A): A => {
  const db = new Database(path, { fileMustExist: true })
  try {
    const read = db.prepare<[number], Uint8Array>("SELECT data FROM blocks WHERE id = ?").pluck()
    const write = db.prepare("INSERT INTO blocks VALUES (?, ?) ON CONFLICT DO UPDATE SET data = excluded.data")
    const remove = db.prepare("DELETE FROM blocks WHERE id = ?")
    return db.transaction(use)({
      readRoots: () => db.prepare<[], string>("SELECT value FROM store_info WHERE name = 'roots'").pluck().get(),
      writeRoots: (text) => void db.prepare("UPDATE store_info SET value = ? WHERE name = 'roots'").run(text),
      read: (id) => read.get(id),
      readMany: () => undefined,
      write: (id, bytes) => void write.run(id, bytes),
      delete: (id) => remove.run(id).changes > 0
    })
  } finally {
    db.close()
  }
}

/** The operations that reproduce a family, including its damage. */
export const storedOps = (path: string, cf: ColumnFamily): ReadonlyArray<TreeOp> =>
  withTable(path, (table) => copyStep(table, { cf, start: noBytes, end: undefined }, Number.POSITIVE_INFINITY).ops)

/** Throws if a row is damaged. */
export const storedRows = (path: string, families: ReadonlyArray<ColumnFamily> = allFamilies): Array<StoredRow> =>
  families.flatMap((cf) =>
    storedOps(path, cf).map((op) => {
      if (op.type !== "put") throw new Error(`${path} has damaged rows in ${cf}`)
      return op
    })
  )

/** Leaves valid trees, so the engine cannot tell this change from its own. */
export const changeRows = (path: string, ops: ReadonlyArray<TreeOp>): void =>
  void withTable(path, (table) => new TreeWriter(table).write(ops))

/**
 * Destroys only the values of the rows with these marks, as damage to a value's own row does. A flipped bit in a short
 * value would take its whole leaf.
 */
export const loseValues = (path: string, ...marks: ReadonlyArray<Mark>): void => {
  const rows = storedRows(path)
  const ops = marks.flatMap((mark) => {
    const marked = rows.filter((row) => isMarked(row, mark))
    if (marked.length === 0) throw new Error(`no row of ${path} has ${mark}`)
    return marked.map(({ cf, key }) => ({ type: "damagedValue", cf, key }) as const)
  })
  changeRows(path, ops)
}

/** A block is the only row of its page, and ends with the page. */
const blockAt = pageBytes - blockLimits.bytes

export const blockOn = (page: Uint8Array) => loneBlock(page.subarray(blockAt))

/** Views of the pages of a file. */
export const pagesOf = (file: Buffer): Array<Buffer> =>
  Array.from({ length: file.length / pageBytes }, (_, i) => file.subarray(i * pageBytes, (i + 1) * pageBytes))

const newestLeaf = (file: Buffer, matches: (leaf: LoneBlock) => boolean): Buffer | undefined =>
  pagesOf(file)
    .filter((page) => blockOn(page)?.level === 0 && matches(blockOn(page)!))
    .sort((a, b) => blockOn(b)!.generation - blockOn(a)!.generation)[0]

/** The page of the newest leaf with a marked row. A search of the bytes would miss it, because leaves are compressed. */
export const leafWith = (file: Buffer, mark: Mark): Buffer => {
  const page = newestLeaf(file, (leaf) => leaf.rows().some((row) => isMarked(row, mark)))
  if (page === undefined) throw new Error(`no leaf has ${mark}`)
  return page
}

/** Flips a bit of the block on a page, and leaves SQLite's part of the page intact. */
export const flipBlock = (page: Uint8Array): void => {
  page[100]! ^= 1
}

/** Puts the leaf of `earlier` with the same keys in the place of the marked leaf, as if the disk had lost its write. */
export const loseWrite = (file: Buffer, earlier: Buffer, mark: Mark): Buffer => {
  const page = leafWith(file, mark)
  const { cf, rows, sum } = blockOn(page)!
  const keys = new Set(rows().map(({ key }) => key.toHex()))
  const old = newestLeaf(earlier, (leaf) => leaf.cf === cf && leaf.rows().some(({ key }) => keys.has(key.toHex())))
  if (old === undefined || blockOn(old)!.sum === sum) throw new Error(`the leaf with ${mark} has no earlier version`)
  old.copy(page, blockAt, blockAt)
  return file
}

/** Deletes the row of the leaf that has this key, or flips a bit in it. Returns false if no intact leaf has the key. */
export const damageLeaf = (path: string, cf: ColumnFamily, key: Uint8Array, how: "delete" | "flip"): boolean =>
  withTable(path, (table) => {
    for (let id = Roots.parse(table.readRoots()).lastId; id > 0; id--) {
      const bytes = table.read(id) ?? noBytes
      const leaf = loneBlock(bytes)
      if (leaf?.cf !== cf || !leaf.rows().some((row) => equalBytes(row.key, key))) continue
      flipBlock(bytes)
      if (how === "flip") table.write(id, bytes)
      else table.delete(id)
      return true
    }
    return false
  })
