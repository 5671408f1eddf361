/** What RocksDB's properties say about its files. Source: rocksdb `include/rocksdb/db.h`, `DB::Properties`. */
import type { Rows } from "./Rows.ts"

export const blobsOf = (rows: Rows): { readonly garbageBytes: number; readonly liveBytes: number } => {
  const garbageBytes = rows.property("rocksdb.live-blob-file-garbage-size")
  return { garbageBytes, liveBytes: rows.property("rocksdb.live-blob-file-size") - garbageBytes }
}

/** Returns the number of entries in RocksDB's files, and how many of those entries are deletions. */
export const rowsInFiles = (rows: Rows): { readonly entries: number; readonly deletions: number } => {
  const text = rows.textProperty("rocksdb.aggregated-table-properties")
  const count = (name: string) => Number(new RegExp(`# ${name}=(\\d+)`).exec(text)?.[1] ?? 0)
  return { entries: count("entries"), deletions: count("deletions") }
}

/** The last key of each file in the lowest non-empty level, in ascending order. */
export const fileEndsOf = (rows: Rows): ReadonlyArray<Uint8Array> => {
  const levels = rows.textProperty("rocksdb.sstables").split(/^--- /m)
  const ends = levels.map((level) =>
    [...level.matchAll(/ \.\. '([0-9A-F]*)' seq/g)].map(([, hex]) => Buffer.from(hex!, "hex"))
  )
  return (ends.findLast(({ length }) => length > 0) ?? []).sort(Buffer.compare)
}
