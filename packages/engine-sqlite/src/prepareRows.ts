import type { Database, Statement } from "better-sqlite3"

export type RowStatement<Row> = Statement<Array<Uint8Array | number>, Row>

/**
 * Prepares a statement that returns rows as arrays. `Row` is not checked: the library only has types for rows as objects.
 * It follows from the query and the STRICT tables.
 */
export const prepareRows = <Row>(db: Database, text: string): RowStatement<Row> =>
  db.prepare<Array<Uint8Array | number>, Row>(text).raw()
