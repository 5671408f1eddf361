/**
 * Internal exports for `reefkv/sql`, `reefkv/drizzle` and `ctl sql`. Only the names that `reefkv` re-exports are
 * public.
 */

export { cellOf } from "../cells.ts"
export { type CopyOptions, copySnapshot, type SnapshotCopy } from "../copySnapshot.ts"
export { layoutOf } from "../layout.ts"
export { folded, mentions, mentionsSchema } from "../names.ts"
export { openSql } from "../openSql.ts"
export type { Cell, Column, Layout } from "../protocol.ts"
export { searchWords } from "../searchWords.ts"
export type {
  ColumnType,
  Sql,
  SqlCallOptions,
  SqlCollection,
  SqlOptions,
  SqlReadyOptions,
  SqlResult,
  SqlStatement,
  SqlTable
} from "../types.ts"
