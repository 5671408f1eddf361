/**
 * Detects a write-ahead log that does not belong to the current state of its SQLite file. SQLite cannot detect this: it
 * applies the pages of any valid log, and its next checkpoint overwrites the file's newer pages. This module therefore
 * parses both files itself (sqlite.org/fileformat2.html).
 *
 * A checkpoint syncs the log before it writes to the file. After a crash, a page in the file is therefore never newer
 * than the last version of that page in the log. A newer page has two possible causes: the log is left over from an
 * earlier copy of the directory, or the disk has lost the end of the log. The files do not reveal which cause applies,
 * and only in the first case is the file complete without its log.
 *
 * The commit counter (commitCounter.ts) shows whether the file or the log is newer. Releases up to 0.8 do not increment
 * it, so the journal progress and the database header are compared too. These two comparisons detect most stale logs,
 * but not all.
 */

import { closeSync, openSync, readSync } from "node:fs"
import { pageBytes } from "../contract/options.ts"
import { type CommitCounter, counterName, parseCounter } from "./commitCounter.ts"
import { frameBytes, frameHeadBytes, walHeadBytes } from "./WriteAheadLog.ts"

/**
 * The pages that may contain `store_info`, which takes one page. Only the schema, a pointer map, and the table of
 * migrations with its index can come before it.
 */
const firstPages = [1, 2, 3, 4, 5]
const progressNames = ["last_batch", "last_record"]
const indexLeaf = 10
const signature = "SQLite format 3\0"
/** The byte offsets of fields in the database header, on the first page. */
const [changeCounterAt, pageCountAt, freeCountAt, schemaCookieAt] = [24, 28, 36, 40]
/** A file has one page of the pointer map for each run of this many pages. */
const pagesPerMap = Math.floor(pageBytes / 5) + 1

/** The state after the log's last valid commit. */
interface Committed {
  /** The newest version of each of `firstPages` that the log contains. */
  readonly pages: ReadonlyMap<number, Buffer>
  readonly pageCount: number
  readonly hasOnlyFirstPage: boolean
}

const withFile = <A>(path: string, use: (fd: number) => A): A => {
  const fd = openSync(path, "r")
  try {
    return use(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * Reads the write-ahead log up to its last valid commit. Like SQLite, it stops at the first invalid frame. Checksums
 * are computed as little-endian, because all supported processors are.
 */
const readLog = (fd: number): Committed | undefined => {
  const words = new Int32Array(frameBytes / 4)
  const bytes = Buffer.from(words.buffer)
  let [first, second] = [0, 0]
  const addToSum = (start: number, end: number): void => {
    for (let at = start / 4; at < end / 4; at += 2) {
      first = (first + words[at]! + second) | 0
      second = (second + words[at + 1]! + first) | 0
    }
  }
  const isSumAt = (at: number): boolean => first === bytes.readInt32BE(at) && second === bytes.readInt32BE(at + 4)

  if (readSync(fd, bytes, 0, walHeadBytes, 0) < walHeadBytes) return undefined
  addToSum(0, 24)
  if (!isSumAt(24)) return undefined
  const salt = bytes.readBigUInt64BE(16)
  let committed: Committed | undefined
  const pages = new Map<number, Buffer>()
  let hasOnlyFirstPage = true
  for (let at = walHeadBytes; readSync(fd, bytes, 0, frameBytes, at) === frameBytes; at += frameBytes) {
    addToSum(0, 8)
    addToSum(frameHeadBytes, frameBytes)
    if (bytes.readBigUInt64BE(8) !== salt || !isSumAt(16)) break
    const [page, pageCount] = [bytes.readUInt32BE(0), bytes.readUInt32BE(4)]
    if (page <= firstPages.length) pages.set(page, Buffer.from(bytes.subarray(frameHeadBytes)))
    hasOnlyFirstPage &&= page === 1
    if (pageCount > 0) committed = { pages: new Map(pages), pageCount, hasOnlyFirstPage }
  }
  return committed
}

/**
 * Returns the last journal record that a page of `store_info` records. Returns undefined if the page belongs to another
 * table.
 */
const progressIn = (page: Buffer | undefined): number | undefined => {
  if (page?.[0] !== indexLeaf) return undefined
  const rows = new Map<string, string>()
  for (let i = 0; i < page.readUInt16BE(3) && 10 + 2 * i <= pageBytes; i++) {
    // In a row of two short texts, its length, the length of its header and the two types take one byte each. The roots
    // are longer, and are skipped.
    const cell = page.subarray(page.readUInt16BE(8 + 2 * i))
    if (cell[0]! >= 0x80 || cell[1] !== 3) continue
    const valueAt = 4 + (((cell[2] ?? 0) - 13) >> 1)
    rows.set(cell.toString("latin1", 4, valueAt), cell.toString("latin1", valueAt, 1 + (cell[0] ?? 0)))
  }
  return rows.has("pair_id") ? Math.max(...progressNames.map((name) => Number(rows.get(name) ?? 0))) : undefined
}

/**
 * Returns the commit counter in a page of `store_info`, or undefined if the page belongs to another table.
 */
const counterIn = (page: Buffer | undefined): CommitCounter | undefined => {
  if (page?.[0] !== indexLeaf) return undefined
  for (let i = 0; i < page.readUInt16BE(3) && 10 + 2 * i <= pageBytes; i++) {
    const cell = page.subarray(page.readUInt16BE(8 + 2 * i))
    const valueAt = 4 + counterName.length
    // Match only a text key. The keys in other tables are blobs, whose serial types are even.
    const isCounter = cell[1] === 3 && cell[2] === 13 + 2 * counterName.length
    if (isCounter && cell.toString("latin1", 4, valueAt) === counterName)
      return parseCounter(cell.toString("latin1", valueAt, 1 + cell[0]!))
  }
  return undefined
}

/**
 * Returns the highest commit counter in the first pages. There can be two counters after an interrupted checkpoint,
 * because a `VACUUM` can move `store_info` to another page.
 */
const newestCounter = (pageAt: (page: number) => Buffer | undefined): CommitCounter | undefined =>
  firstPages.flatMap((page) => counterIn(pageAt(page)) ?? []).sort((a, b) => b.commits - a.commits)[0]

const counterMisfit = (ofLog: CommitCounter, ofFile: CommitCounter): string | undefined => {
  if (ofLog.fileId !== ofFile.fileId) return "the log is that of another file"
  if (ofLog.commits >= ofFile.commits) return undefined
  return `the log ends at commit ${ofLog.commits}, the file at commit ${ofFile.commits}`
}

/**
 * True if the header `inLog` can follow the header `inFile` through commits that write only the first page. This test
 * is needed because SQLite's change counter does not grow with each commit. Unless it changes the schema, such a commit
 * either changes nothing (`restartWal` of release 0.8), or drops free pages and their pointer maps from the end of the
 * file.
 */
const followsAlone = (inLog: Buffer, inFile: Buffer): boolean => {
  const decrease = (at: number): number => inFile.readUInt32BE(at) - inLog.readUInt32BE(at)
  const [dropped, free] = [decrease(pageCountAt), decrease(freeCountAt)]
  if (decrease(schemaCookieAt) < 0 || (dropped === 0 && free === 0)) return true
  // Besides the free pages and their pointer maps, the page with SQLite's lock bytes may have been dropped.
  return free > 0 && dropped >= free && dropped - free <= Math.ceil(dropped / pagesPerMap) + 1
}

/**
 * Returns the reason why the write-ahead log does not match the SQLite file at `path`, or undefined if it matches. The
 * log must exist. No connection may be open, because closing a descriptor releases this process's POSIX locks on the
 * file.
 */
export const walMisfit = (path: string): string | undefined => {
  const log = withFile(`${path}-wal`, readLog)
  if (log === undefined) return undefined
  const head = Buffer.alloc(firstPages.length * pageBytes)
  withFile(path, (fd) => readSync(fd, head, 0, head.length, 0))
  const inFile = (page: number): Buffer => head.subarray((page - 1) * pageBytes, page * pageBytes)
  for (const page of firstPages) {
    const [ofLog, ofFile] = [progressIn(log.pages.get(page)), progressIn(inFile(page))]
    if (ofLog !== undefined && ofFile !== undefined && ofLog < ofFile)
      return `the log ends at record ${ofLog}, the file at record ${ofFile}`
  }
  const [logCounter, fileCounter] = [newestCounter((page) => log.pages.get(page)), newestCounter(inFile)]
  const misfit = logCounter && fileCounter && counterMisfit(logCounter, fileCounter)
  if (misfit !== undefined) return misfit
  // A garbled header proves nothing. SQLite restores it from the log, or refuses the file.
  if (head.toString("latin1", 0, signature.length) !== signature) return undefined
  const first = log.pages.get(1)
  if (first === undefined) {
    // The log lacks the first page, so it cannot have changed the file's size: any commit that does so writes the first
    // page.
    const pageCount = head.readUInt32BE(pageCountAt)
    return log.pageCount === pageCount ? undefined : `the log is for ${log.pageCount} pages, the file has ${pageCount}`
  }
  const isOlder =
    first.readUInt32BE(changeCounterAt) < head.readUInt32BE(changeCounterAt) ||
    // An older schema cookie shows a log that ends just before a `VACUUM` (file/fileSpace.ts).
    (logCounter !== undefined && first.readUInt32BE(schemaCookieAt) < head.readUInt32BE(schemaCookieAt)) ||
    (log.hasOnlyFirstPage && !followsAlone(first, head))
  return isOlder ? "the file has a newer header than the log" : undefined
}
