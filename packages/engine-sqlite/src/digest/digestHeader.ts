/** The header of the digests, for code that creates or opens a file. */
import type { Database } from "better-sqlite3"
import { tableStatements } from "../writerStatements.ts"
import { type DigestHeader, DigestTable } from "./DigestTable.ts"
import { isCorruptPage } from "./RunningDigest.ts"

/** For a new `data.db`, which has no rows. */
export const addDataDigests = (db: Database): void => {
  const table = new DigestTable(db, tableStatements())
  table.reset()
  table.putHeader(true)
}

/** Undefined also if its page is corrupt. That must not prevent a start, and the first check reports it. */
export const readDigestHeader = (db: Database): DigestHeader | undefined => {
  try {
    return new DigestTable(db, tableStatements()).header()
  } catch (cause) {
    if (isCorruptPage(cause)) return undefined
    throw cause
  }
}
