/**
 * The arguments of `exportRows` and `importRows`. The commands import this file at startup, so it must not load any
 * other module.
 */
import type { Store } from "@reefkv/client"

export const cellTypes = ["string", "number", "boolean", "bigint", "date", "bytes", "json"] as const
export type CellType = (typeof cellTypes)[number]

export const dateOrders = ["dmy", "mdy"] as const
export type DateOrder = (typeof dateOrders)[number]

export interface RowStore {
  readonly store: Store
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

/** The positions in a JSON array count rows, because the whole array can be one line. */
export type PositionUnit = "line" | "row"

/** The value of `--null` for a file in which only empty cells are missing values. */
export const noNullMarker = "none"

export interface ImportProgress {
  readonly stored: number
  readonly expired: number
  /** All rows that begin before this position are done, and no other row is. */
  readonly nextLine: number
  /** What the positions in progress reports and errors count. */
  readonly unit: PositionUnit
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
  /** The text of a CSV cell that stands for a missing value, or `noNullMarker`. */
  readonly nullMarker: string | undefined
  readonly ignoreUnknown: boolean
  readonly overwrite: boolean
  readonly fromLine: number
  /** The first row to import from a JSON array, from 1. */
  readonly fromRow: number | undefined
  readonly signal: AbortSignal
  /** Called if the lines above the header of a CSV file are skipped without `headerLine`. */
  readonly onTitle: (headerLine: number) => void
  readonly onProgress: (progress: ImportProgress) => void
}
