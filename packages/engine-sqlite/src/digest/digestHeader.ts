/** The header of the digests, for code that creates or opens a file. */
import type { Database } from "better-sqlite3"
import { tableStatements } from "../writerStatements.ts"
import { type DigestHeader, DigestTable } from "./DigestTable.ts"

/** For a new `data.db`, which has no rows. */
export const addDataDigests = (db: Database): void => {
  const table = new DigestTable(db, tableStatements())
  table.reset()
  table.putHeader(true)
}

/**
 * Throws if the header's page is corrupt. Like `store_info`, the header says where the journal continues, and no flush
 * can commit without it.
 */
export const readDigestHeader = (db: Database): DigestHeader | undefined =>
  new DigestTable(db, tableStatements()).header()
