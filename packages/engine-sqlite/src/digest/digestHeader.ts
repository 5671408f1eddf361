/** The header of the digests, for code that creates or opens a file. */
import type { Database } from "better-sqlite3"
import * as sql from "../generated/statements.ts"
import { type DigestHeader, DigestTable, type TableStatements } from "./DigestTable.ts"

/** Returns only the SQL for the table of digests, which is all that opening a file needs. */
export const tableStatements = (): TableStatements => ({
  digests: {
    create: sql.createDigests(),
    exists: sql.hasDigests(),
    before: sql.digestBefore(),
    after: sql.positionAfter(),
    unknownFrom: sql.unknownFrom(),
    put: sql.putDigest(),
    delete: sql.deleteDigests()
  },
  allInfo: sql.allInfo()
})

/** Creates empty, complete digests in a new `data.db` that has no rows. */
export const addDataDigests = (db: Database): void => {
  const table = new DigestTable(db, tableStatements())
  table.reset()
  table.putHeader(true)
}

/**
 * Reads the header of the digests, and throws if its page is corrupt. The header is as essential as `store_info`: it
 * records the batch after which the journal continues, and no flush can commit without it.
 */
export const readDigestHeader = (db: Database): DigestHeader | undefined =>
  new DigestTable(db, tableStatements()).header()
