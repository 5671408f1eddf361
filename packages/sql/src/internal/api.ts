/** What `reefkv/sql` exports. These declarations go into the package for npm, so they name no internal types. */

export { openSql } from "../openSql.ts"
export { searchWords } from "../searchWords.ts"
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
} from "../types.ts"
