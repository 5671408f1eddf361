/** For `reefkv/sql`, `reefkv/drizzle` and `ctl sql`. Only the names that `reefkv` exports are offered to users. */

export { type CopyOptions, copySnapshot, type SnapshotCopy } from "../copySnapshot.ts"
export { type Cell, type Column, cellOf, folded, type Layout, layoutOf } from "../layout.ts"
export { mentions, openSql } from "../openSql.ts"
export { searchWords } from "../searchWords.ts"
export type {
  ColumnType,
  Sql,
  SqlCallOptions,
  SqlCollection,
  SqlOptions,
  SqlResult,
  SqlStatement,
  SqlTable
} from "../types.ts"
