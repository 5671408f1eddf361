/**
 * Reads a complete draft (Draft.ts) back before it replaces `data.db`: its pages, the checksum of every row, and the
 * digests, which were computed from the rows on their way in. The connections are new, because the writer's cache would
 * hide a lost write. Flushes may continue meanwhile. Runs on a worker thread, so it must not import Effect.
 */
import { type ColumnFamily, isBytes } from "@reefkv/engine"
import { isSumOfKey, rowSum } from "@reefkv/engine/checksum"
import { successor } from "@reefkv/engine/tree"
import type { Database } from "better-sqlite3"
import { checkPages } from "../checkPages.ts"
import { connect } from "../connection.ts"
import { repeatingFailedReads, wrongContent } from "../corruption.ts"
import { DigestTable } from "../digest/DigestTable.ts"
import { wholeFamily } from "../digest/RangeChecker.ts"
import { differenceOf, isCounted, noRows, taggedFamilies, weightOf } from "../digest/RangeDigest.ts"
import type { WriterStatements } from "../table/MemTableWriter.ts"
import { draftPath, infoOf, isComplete, type Row, rowsIn } from "./Draft.ts"

const cacheBytes = 1024 * 1024
/** The rows of `store_info` that say whose file this is. */
const identityNames = ["engine", "part", "pair_id"]

const reading = (path: string, read: (db: Database) => void): void => {
  const db = connect(path, { cacheBytes, readonly: true })
  try {
    read(db)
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
 * A value that was corrupt in the source is copied as it is, and must not prevent every copy. If the source has no row
 * with this checksum any more, a later flush replaces the row in the draft too.
 */
const isIntactInSource = ({ source, statements }: Files, cf: ColumnFamily, [key, sum]: Row): boolean =>
  [...rowsIn(source, statements, { cf, start: key, end: successor(key) })].some(
    (row) => row[1] === sum && isIntact(row)
  )

const checkFamily = (files: Files, table: DigestTable, cf: ColumnFamily): void => {
  for (const digest of table.overlapping(wholeFamily(cf))) {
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
}

const checkContent = (files: Files): void => {
  const { draft, source, statements } = files
  // Rows and digests must be of one commit. Closing the connection ends the transaction.
  draft.exec("BEGIN")
  const [own, other] = [infoOf(draft, statements), infoOf(source, statements)]
  // A file that has lost all of its last writes is consistent, but lacks rows.
  if (!isComplete(own)) throw wrongContent("the last rows are missing")
  if (identityNames.some((name) => own.get(name) !== other.get(name))) throw wrongContent("store_info is corrupt")
  const table = new DigestTable(draft, statements)
  const header = table.header()
  const mismatch = header === undefined ? "the digests are missing" : table.headerMismatch(header)
  if (mismatch !== undefined) throw wrongContent(mismatch)
  for (const cf of taggedFamilies) checkFamily(files, table, cf)
}

/** Throws unless the draft of the file at `path` is complete and intact. */
export const checkDraft = (path: string, statements: WriterStatements): void => {
  repeatingFailedReads(() => checkPages(draftPath(path)))
  repeatingFailedReads(() =>
    reading(draftPath(path), (draft) => reading(path, (source) => checkContent({ draft, source, statements })))
  )
}
