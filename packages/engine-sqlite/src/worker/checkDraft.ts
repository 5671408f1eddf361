/**
 * Verifies a complete draft (Draft.ts) before it replaces `data.db`. The check covers the pages, the checksum of every
 * row, and the digests, which were computed as the rows were written. It opens new connections, because the writer's
 * page cache would hide a lost write. Flushes may continue meanwhile. Runs on a worker thread, so it must not import
 * Effect.
 *
 * The rows are checked in bounded steps, starting at the position saved in the draft. The pages are checked last, all
 * in one step. Checking them table by table would miss a page that two tables use, and would gain little, because one
 * table usually has most of the pages.
 */
import { type ColumnFamily, isBytes, isSumOfKey, rowSum, successor } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { DigestTable } from "../digest/DigestTable.ts"
import { differenceOf, isCounted, noRows, type RangeDigest, taggedFamilies, weightOf } from "../digest/RangeDigest.ts"
import { checkPages } from "../file/checkPages.ts"
import { connect } from "../file/connection.ts"
import { repeatingFailedReads, wrongContent } from "../file/corruption.ts"
import { checkPositionOf, draftPath, infoOf, isComplete, type Row, rowsIn } from "./Draft.ts"
import type { WriterStatements } from "./MemTableWriter.ts"

/**
 * A step ends after the digest range with which it reaches `stepBytes`. Tests lower the limit, to get several steps
 * with little data.
 */
export const checkLimits = { stepBytes: 16 * 1024 * 1024 }
/**
 * The fixed cost of checking a row, expressed in bytes of a step's budget. It is high because the bytes themselves are
 * quick to check.
 */
const rowBytes = 2048
/** The position after the last row. It stays in the new `data.db`, so it must be short (docs/internals/formats.md). */
export const pagesPosition = "pages"
const cacheBytes = 1024 * 1024
/** The rows of `store_info` that identify the file's engine, role and store. */
const identityNames = ["engine", "part", "pair_id"]

const reading = <A>(path: string, read: (db: Database) => A): A => {
  const db = connect(path, { cacheBytes, readonly: true })
  try {
    return read(db)
  } finally {
    db.close()
  }
}

const isIntact = ([key, sum, value]: Row): boolean => isBytes(value) && rowSum(key, value) === sum

interface Files {
  readonly draft: Database
  readonly source: Database
  readonly statements: WriterStatements
}

/**
 * True if the source has an intact row with this key and checksum, which means that the draft has corrupted the value.
 * Otherwise the row is tolerated. A value that is already corrupt in the source is copied unchanged, and must not make
 * every copy fail. If the source's row has changed since, a later flush replaces the row in the draft too.
 */
const isIntactInSource = ({ source, statements }: Files, cf: ColumnFamily, [key, sum]: Row): boolean =>
  [...rowsIn(source, statements, { cf, start: key, end: successor(key) })].some(
    (row) => row[1] === sum && isIntact(row)
  )

const checkRange = (files: Files, digest: RangeDigest): void => {
  const { cf } = digest
  if (!isCounted(digest)) throw wrongContent(`rows in ${cf} have no valid digest`)
  const found = { ...noRows }
  for (const row of rowsIn(files.draft, files.statements, digest)) {
    const [key, sum, value] = row
    if (!(isBytes(key) && isSumOfKey(sum, key))) throw wrongContent(`a key in ${cf} is corrupt`)
    if (!isIntact(row) && isIntactInSource(files, cf, row)) throw wrongContent(`a value in ${cf} is corrupt`)
    found.rows++
    found.bytes += key.length + value.length
    found.sum = (found.sum + weightOf(sum)) >>> 0
  }
  const difference = differenceOf(digest, found)
  if (difference !== undefined) throw wrongContent(`rows in ${cf} do not match their digest: ${difference}`)
}

/**
 * Checks one step's rows from `position` on, and returns the next position. If a flush has merged digests at
 * `position`, some rows are checked twice.
 */
const checkRows = (files: Files, table: DigestTable, position: string): string => {
  const [name, hex = ""] = position.split(":")
  const first = position === "" ? 0 : taggedFamilies.indexOf(name as ColumnFamily)
  if (first < 0) throw wrongContent("store_info is corrupt")
  let leftBytes = checkLimits.stepBytes
  for (const cf of taggedFamilies.slice(first)) {
    for (const digest of table.overlapping({ cf, start: Buffer.from(cf === name ? hex : "", "hex"), end: undefined })) {
      if (leftBytes <= 0) return `${cf}:${digest.start.toHex()}`
      checkRange(files, digest)
      leftBytes -= digest.bytes + digest.rows * rowBytes
    }
  }
  return pagesPosition
}

/**
 * Checks `store_info` and the next rows. Returns the next position, or undefined if the caller should now check the
 * pages.
 */
const checkContent = (files: Files): string | undefined => {
  const { draft, source, statements } = files
  // Read the rows and the digests in one transaction, so that they are of the same commit. Closing the connection ends
  // the transaction.
  draft.exec("BEGIN")
  const [own, other] = [infoOf(draft, statements), infoOf(source, statements)]
  // Check that the draft is still marked as complete. If the disk has lost its last commits, it is consistent but lacks
  // rows.
  if (!isComplete(own)) throw wrongContent("the last rows are missing")
  if (identityNames.some((name) => own.get(name) !== other.get(name))) throw wrongContent("store_info is corrupt")
  const table = new DigestTable(draft, statements)
  const header = table.header()
  const mismatch = header === undefined ? "the digests are missing" : table.headerMismatch(header)
  if (mismatch !== undefined) throw wrongContent(mismatch)
  const position = checkPositionOf(own)
  if (position === pagesPosition) return undefined
  const next = checkRows(files, table, position)
  // A small draft needs only one step.
  return position === "" && next === pagesPosition ? undefined : next
}

/**
 * Runs one step of verifying the draft that belongs to the file at `path`. Throws if the draft is incomplete or
 * corrupt. Returns the position to save for the next step, or undefined if the draft has passed.
 */
export const checkDraft = (path: string, statements: WriterStatements): string | undefined => {
  const next = repeatingFailedReads(() =>
    reading(draftPath(path), (draft) => reading(path, (source) => checkContent({ draft, source, statements })))
  )
  if (next === undefined) repeatingFailedReads(() => checkPages(draftPath(path)))
  return next
}
