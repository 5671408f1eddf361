import type { Database, Statement } from "better-sqlite3"

export type RowStatement<Row> = Statement<Array<Uint8Array | number>, Row>

/**
 * Prepares a statement that returns rows as arrays. The compiler cannot check `Row`, because the library has types only
 * for rows as objects. The caller derives `Row` from the query and the column types of the STRICT tables.
 */
export const prepareRows = <Row>(db: Database, text: string): RowStatement<Row> =>
  db.prepare<Array<Uint8Array | number>, Row>(text).raw()
