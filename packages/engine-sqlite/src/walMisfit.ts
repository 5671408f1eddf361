/**
 * Notices a write-ahead log that does not continue its SQLite file. SQLite cannot tell: it lays the pages of any valid log over the
 * file, and its next checkpoint destroys the newer ones. So this reads both files itself (sqlite.org/fileformat2.html).
 *
 * A checkpoint syncs the log before it writes to the file. So after any crash, a page of the file is never newer than the log's
 * last version of it. If it is, the log is left from an earlier copy of the directory, or the disk has lost the end of the log.
 * The files do not show which, and only in the first case is the file complete without its log.
 *
 * The commit counter (commitCounter.ts) says which of the two is newer. Releases up to 0.8 do not raise it, so the progress of the
 * journal and the file's header are compared too. Those notice most older logs, but not all.
 */

import { closeSync, openSync, readSync } from "node:fs"
import { type CommitCounter, counterName, parseCounter } from "./commitCounter.ts"
import { pageBytes } from "./options.ts"
import { frameBytes, frameHeadBytes, walHeadBytes } from "./WriteAheadLog.ts"

/** `store_info` has one page. Only a pointer map, and the table of migrations with its index, can come before it. */
const firstPages = [1, 2, 3, 4, 5]
const progressNames = ["last_batch", "last_record"]
const indexLeaf = 10
const signature = "SQLite format 3\0"
/** Places in the first page. */
const [changeCounterAt, pageCountAt, freeCountAt, schemaCookieAt] = [24, 28, 36, 40]
/** A file has one page of the pointer map for each run of this many pages. */
const pagesPerMap = Math.floor(pageBytes / 5) + 1

/** The state after the log's last valid commit. */
interface Committed {
  /** The newest versions of `firstPages`, as far as the log has them. */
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

/** Stops at the first invalid frame, as SQLite does. All supported processors are little-endian. */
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

/** The last journal record that this version of `store_info` names. Undefined for any other page. */
const progressIn = (page: Buffer | undefined): number | undefined => {
  if (page?.[0] !== indexLeaf) return undefined
  const rows = new Map<string, string>()
  for (let i = 0; i < page.readUInt16BE(3) && 10 + 2 * i <= pageBytes; i++) {
    // A row is two short texts, so its length, the length of its header and the two types take one byte each.
    const cell = page.subarray(page.readUInt16BE(8 + 2 * i))
    if (cell[1] !== 3) return undefined
    const valueAt = 4 + (((cell[2] ?? 0) - 13) >> 1)
    rows.set(cell.toString("latin1", 4, valueAt), cell.toString("latin1", valueAt, 1 + (cell[0] ?? 0)))
  }
  return rows.has("pair_id") ? Math.max(...progressNames.map((name) => Number(rows.get(name) ?? 0))) : undefined
}

/** Unlike `progressIn` it skips long rows. Undefined for any other page than that of `store_info`. */
const counterIn = (page: Buffer | undefined): CommitCounter | undefined => {
  if (page?.[0] !== indexLeaf) return undefined
  for (let i = 0; i < page.readUInt16BE(3) && 10 + 2 * i <= pageBytes; i++) {
    const cell = page.subarray(page.readUInt16BE(8 + 2 * i))
    const valueAt = 4 + counterName.length
    // The keys in other tables are blobs, which have even types.
    const isCounter = cell[1] === 3 && cell[2] === 13 + 2 * counterName.length
    if (isCounter && cell.toString("latin1", 4, valueAt) === counterName)
      return parseCounter(cell.toString("latin1", valueAt, 1 + cell[0]!))
  }
  return undefined
}

/** A `VACUUM` can move `store_info` to another page, so an interrupted checkpoint can leave two versions. */
const newestCounter = (pageAt: (page: number) => Buffer | undefined): CommitCounter | undefined =>
  firstPages.flatMap((page) => counterIn(pageAt(page)) ?? []).sort((a, b) => b.commits - a.commits)[0]

const counterMisfit = (ofLog: CommitCounter, ofFile: CommitCounter): string | undefined => {
  if (ofLog.fileId !== ofFile.fileId) return "the log is that of another file"
  if (ofLog.commits >= ofFile.commits) return undefined
  return `the log ends at commit ${ofLog.commits}, the file at commit ${ofFile.commits}`
}

/**
 * The change counter does not grow with each commit. But a commit that leaves the schema alone and writes only the first page either
 * changes nothing (`restartWal` of 0.8), or drops free pages from the end of the file, with the pointer maps among them.
 */
const followsAlone = (inLog: Buffer, inFile: Buffer): boolean => {
  const decrease = (at: number): number => inFile.readUInt32BE(at) - inLog.readUInt32BE(at)
  const [dropped, free] = [decrease(pageCountAt), decrease(freeCountAt)]
  if (decrease(schemaCookieAt) < 0 || (dropped === 0 && free === 0)) return true
  // One more for the page with SQLite's lock bytes.
  return free > 0 && dropped >= free && dropped - free <= Math.ceil(dropped / pagesPerMap) + 1
}

/**
 * Says why the log of the SQLite file at `path` does not fit it, or returns undefined. The log must exist. No connection may be open:
 * closing a descriptor releases the POSIX locks of this process on the file.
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
    // A commit that changes the size writes the first page.
    const pageCount = head.readUInt32BE(pageCountAt)
    return log.pageCount === pageCount ? undefined : `the log is for ${log.pageCount} pages, the file has ${pageCount}`
  }
  const isOlder =
    first.readUInt32BE(changeCounterAt) < head.readUInt32BE(changeCounterAt) ||
    // The log ends just before a `VACUUM` (space/fileSpace.ts).
    (logCounter !== undefined && first.readUInt32BE(schemaCookieAt) < head.readUInt32BE(schemaCookieAt)) ||
    (log.hasOnlyFirstPage && !followsAlone(first, head))
  return isOlder ? "the file has a newer header than the log" : undefined
}
