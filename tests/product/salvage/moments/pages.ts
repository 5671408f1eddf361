/** Tells the kind of page that a call writes, by https://www.sqlite.org/fileformat2.html. */
import type { Call } from "./disk.ts"

export const sqlitePageKinds = ["first", "pointer map", "free list", "overflow", "interior", "leaf"] as const
export type PageKind = (typeof sqlitePageKinds)[number] | "RocksDB"

const pageBytes = 4_096
/** A page of the pointer map has five bytes for each page that follows it. */
const pointerMapEvery = Math.floor(pageBytes / 5) + 1

/** `before` is the previous write to the same file. In a write-ahead log, that is the frame's header with the page number. */
export const pageKindOf = ({ at, file, head, size, type }: Call, before: Call | undefined): PageKind | undefined => {
  if (type !== "write") return undefined
  if (/\.(sst|blob)$/.test(file)) return "RocksDB"
  if (size !== pageBytes || !/\.db(\.next)?(-wal)?$/.test(file)) return undefined
  const page = file.endsWith("-wal") && before?.size === 24 ? before.head.readUInt32BE() : at / pageBytes + 1
  if (page === 1) return "first"
  if ((page - 2) % pointerMapEvery === 0) return "pointer map"
  if (head[0] === 2 || head[0] === 5) return "interior"
  if (head[0] === 10 || head[0] === 13) return "leaf"
  // Both start with a page number. A count of pages follows in the free list, and the samples' text in an overflow page.
  return head.readUInt32BE(4) < pageBytes / 4 ? "free list" : "overflow"
}
