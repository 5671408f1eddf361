/**
 * The arguments of `exportRows` and `importRows`. The commands import this file at startup, so it must not load any
 * other module.
 */
import type { ByteStore } from "@reefkv/client/facade"

export const cellTypes = ["string", "number", "boolean", "bigint", "date", "bytes", "json"] as const
export type CellType = (typeof cellTypes)[number]

export const dateOrders = ["dmy", "mdy"] as const
export type DateOrder = (typeof dateOrders)[number]

export interface RowStore {
  readonly store: ByteStore
  readonly isEmbedded: boolean
}

interface FileOptions {
  readonly collection: string
  readonly format: "jsonl" | "csv"
  /** The path of the module that exports the collection's definition. */
  readonly definition: string | undefined
}

export interface ExportOptions extends FileOptions {
  readonly delimiter: string
  readonly onProgress: (rows: number, total?: number) => void
}

export interface ImportProgress {
  readonly stored: number
  readonly expired: number
  /** All rows that begin before this line are done, and no other row is. */
  readonly nextLine: number
}

export interface ImportOptions extends FileOptions {
  /** A label of TextDecoder. */
  readonly encoding: string
  readonly keyFields: ReadonlyArray<string> | undefined
  /** The types given with `--type`, by column name. `*` applies to every column whose type is otherwise unknown. */
  readonly types: ReadonlyMap<string, CellType>
  readonly decimal: "point" | "comma" | undefined
  readonly timeZone: string | undefined
  readonly dateOrder: DateOrder | undefined
  /** The line of a CSV file that names the columns, from 1. */
  readonly headerLine: number | undefined
  readonly ignoreUnknown: boolean
  readonly overwrite: boolean
  readonly fromLine: number
  readonly signal: AbortSignal
  readonly onProgress: (progress: ImportProgress) => void
}
