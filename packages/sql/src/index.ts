/** SQL queries on a SQLite copy of collections. */

export { cellOf } from "./cells.ts"
export { copySnapshot } from "./copySnapshot.ts"
export { layoutOf } from "./layout.ts"
export { folded, mentionsSchema } from "./names.ts"
export { openSql } from "./openSql.ts"
export type { Cell, Column, Layout } from "./protocol.ts"
export { searchWords } from "./searchWords.ts"
export { timestampOf } from "./timestamps.ts"
export type {
  ColumnType,
  SearchWordsOptions,
  Sql,
  SqlCallOptions,
  SqlCollection,
  SqlOptions,
  SqlReadyOptions,
  SqlResult,
  SqlStatement,
  SqlTable
} from "./types.ts"
