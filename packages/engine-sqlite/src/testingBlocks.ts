/** Reads, changes and damages the rows in `data.db` of a closed store, without the engine. For tests only. */
import { allFamilies, type ColumnFamily } from "@reefkv/engine"
import Database from "better-sqlite3"
import { blockLimits, noBytes } from "./blocks/Block.ts"
import type { BlockTable } from "./blocks/BlockTable.ts"
import { loneBlock } from "./blocks/loneBlock.ts"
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

const contains = (bytes: unknown, mark: Mark): boolean =>
  bytes instanceof Uint8Array && Buffer.from(bytes).includes(mark)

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
    const marked = rows.filter(({ key, value }) => contains(key, mark) || contains(value, mark))
    if (marked.length === 0) throw new Error(`no row of ${path} has ${mark}`)
    return marked.map(({ cf, key }) => ({ type: "damagedValue", cf, key }) as const)
  })
  changeRows(path, ops)
}

/** The block that fills a page. It is the page's only row, and ends with the page. */
export const blockOn = (page: Uint8Array) => loneBlock(page.subarray(pageBytes - blockLimits.bytes))

/** Views of the pages of a file. */
export const pagesOf = (file: Buffer): Array<Buffer> =>
  Array.from({ length: file.length / pageBytes }, (_, i) => file.subarray(i * pageBytes, (i + 1) * pageBytes))

/** The page of the newest leaf with a marked row. A search of the bytes would miss it, because leaves are compressed. */
export const leafWith = (file: Buffer, mark: Mark): Buffer => {
  const isMarked = ({ key, value }: { key: unknown; value: unknown }) => contains(key, mark) || contains(value, mark)
  const [newest] = pagesOf(file)
    .filter((page) => blockOn(page)?.rows().some(isMarked))
    .sort((a, b) => blockOn(b)!.generation - blockOn(a)!.generation)
  if (newest === undefined) throw new Error(`no leaf has ${mark}`)
  return newest
}

/** Flips a bit of the block on a page, and leaves SQLite's part of the page intact. */
export const flipBlock = (page: Buffer): void => {
  page[100]! ^= 1
}

/** Gives a page of `file` the content that it has in `earlier`, as if the disk had lost its write. */
export const loseWrite = (file: Buffer, page: Buffer, earlier: Buffer): void => {
  const old = pagesOf(earlier)[(page.byteOffset - file.byteOffset) / pageBytes]
  if (old === undefined || old.equals(page)) throw new Error("the page has not been overwritten")
  old.copy(page)
}
