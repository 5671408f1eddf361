/**
 * Writes rows straight into `data.db` of a store that is closed, without journal and memtables. It is fastest for ascending keys.
 * All writes between two commits are one transaction of SQLite.
 */

import { type ColumnFamily, compareBytes, perFamily, rowSum, successor, type WriteOp } from "@reefkv/engine"
import { noBytes } from "../blocks/Block.ts"
import { BlockCache } from "../blocks/BlockCache.ts"
import { errorOfFinding, TreeReader } from "../blocks/TreeReader.ts"
import { usualCacheBytes } from "../contract/options.ts"
import { OpenFile } from "../file/OpenFile.ts"
import { dataRole, filePath } from "../info/storeFile.ts"
import { TreeFile } from "../trees/TreeFile.ts"
import { removeDraft } from "../worker/Draft.ts"
import { openDirectory } from "./storeDirectory.ts"

/** The fraction of the store's cache budget that the load uses for SQLite's page cache. */
const cacheShare = 1 / 6
const blockCacheBytes = 1024 * 1024
/** The size of the keys and values that a family buffers for writing, and that `rowsFrom` reads at a time. */
const pieceBytes = 512 * 1024

type KeyOp = Extract<WriteOp, { readonly key: Uint8Array }>
type Row = readonly [key: Uint8Array, value: Uint8Array]

const openFamily = (trees: TreeFile, reader: TreeReader, cf: ColumnFamily) => {
  const pending: Array<KeyOp> = []
  let pendingBytes = 0
  let run: { readonly start: Uint8Array; rows: number; sum: number } | undefined
  const write = (ops: ReadonlyArray<WriteOp>): void => {
    trees.write(ops)
    reader.onTransactionEnd()
  }
  const flush = (): void => {
    pendingBytes = 0
    // The sort is stable, so the last operation on a key wins.
    if (pending.length > 0) write(pending.splice(0).sort((a, b) => compareBytes(a.key, b.key)))
  }
  const add = (op: KeyOp, bytes: number): void => {
    pending.push(op)
    pendingBytes += bytes
    if (pendingBytes >= pieceBytes) flush()
  }
  const writeRange = (op: WriteOp): void => {
    flush()
    write([op])
  }
  function* rowsFrom(first: Uint8Array): Generator<Row> {
    for (let start = first, isFull = true; isFull;) {
      flush()
      const rows: Array<Row> = []
      let bytes = 0
      reader.cursor(cf, { start, end: noBytes, limit: Number.MAX_SAFE_INTEGER }, (cursor) => {
        const row = [cursor.key(), cursor.readValue?.() ?? cursor.value()] as const
        rows.push(row)
        bytes += row[0].length + row[1].length
        return bytes < pieceBytes
      })
      isFull = bytes >= pieceBytes
      if (isFull) start = successor(rows.at(-1)![0])
      yield* rows
    }
  }
  return {
    /** The arrays must not change until the end of `write`. */
    put: (key: Uint8Array, value: Uint8Array): void => {
      run ??= { start: key, rows: 0, sum: 0 }
      run.rows++
      run.sum = (run.sum + rowSum(key, value)) >>> 0
      add({ type: "put", cf, key, value }, key.length + value.length)
    },
    delete: (key: Uint8Array): void => add({ type: "delete", cf, key }, key.length),
    deleteRange: (start: Uint8Array, end: Uint8Array): void => writeRange({ type: "deleteRange", cf, start, end }),
    clear: (): void => writeRange({ type: "deleteFrom", cf, start: noBytes }),
    get: (key: Uint8Array): Uint8Array | undefined => {
      flush()
      return reader.get(cf, key)
    },
    rowsFrom,
    beginRun: (): void => {
      run = undefined
    },
    /**
     * Reads back the rows that this transaction has put, and compares their number and checksum with what was written.
     * The keys must have been put in ascending order, with no other rows between them.
     */
    isAsWritten: (): boolean => {
      if (run === undefined) return true
      let [rows, sum] = [0, 0]
      for (const [key, value] of rowsFrom(run.start)) {
        sum = (sum + rowSum(key, value)) >>> 0
        if (++rows === run.rows) break
      }
      return rows === run.rows && sum === run.sum
    },
    flush
  }
}

export type LoadedFamilies = Readonly<Record<ColumnFamily, ReturnType<typeof openFamily>>>

export class BulkLoad {
  private readonly file: OpenFile
  private readonly release: () => void
  private readonly families: LoadedFamilies
  private readonly trees: TreeFile
  private readonly reader: TreeReader

  constructor(directory: string, storeCacheBytes?: number) {
    const { memtables, release } = openDirectory(directory, [dataRole])
    this.release = release
    try {
      if (memtables.length > 0) throw new Error("the store could not write its journal to data.db when it closed")
      // A load does not change `last_batch`, so a draft would still fit, and replace the file without the loaded rows.
      // `write` syncs the directory before the first commit.
      removeDraft(filePath(directory, dataRole))
      this.file = new OpenFile(
        filePath(directory, dataRole),
        dataRole,
        (storeCacheBytes ?? usualCacheBytes) * cacheShare
      )
    } catch (cause) {
      release()
      throw cause
    }
    this.trees = new TreeFile(this.file.db)
    this.reader = new TreeReader(this.trees.table, new BlockCache(blockCacheBytes), this.file.db.name, () => {})
    this.families = perFamily((cf) => openFamily(this.trees, this.reader, cf))
  }

  /**
   * Runs `change` in the current transaction, and begins a transaction if none is open. If `write` throws, the caller
   * must close the load.
   */
  write<A>(change: (families: LoadedFamilies) => A): A {
    const { db, wal } = this.file
    wal.open()
    if (!db.inTransaction) {
      this.trees.begin()
      for (const family of Object.values(this.families)) family.beginRun()
    }
    const result = change(this.families)
    for (const family of Object.values(this.families)) family.flush()
    const [damage] = this.trees.found
    if (damage !== undefined) throw errorOfFinding(damage, db.name)
    return result
  }

  count(cf: ColumnFamily): number {
    return this.trees.table.roots().totals(cf).keys
  }

  /** The writes are durable on return. */
  commit(): void {
    const { db, wal } = this.file
    if (!db.inTransaction) return
    this.trees.commit()
    wal.sync()
    db.pragma("wal_checkpoint(PASSIVE)")
  }

  rollback(): void {
    this.trees.rollback()
    this.reader.onTransactionEnd()
  }

  /**
   * Closes the file and discards the writes since the last commit. After a failure, pass `checkpoint: false`: see
   * `OpenFile.close`.
   */
  close(options: { readonly checkpoint: boolean }): void {
    try {
      this.file.close(options)
    } finally {
      this.release()
    }
  }
}
