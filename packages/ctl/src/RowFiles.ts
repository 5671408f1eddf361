/**
 * The export and import of a collection. They run the definitions of programs, so the package `reefkv` implements them. That
 * package is above this one, and passes them to `ctlWith`.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { Context } from "effect"

export const cellTypes = ["string", "number", "boolean", "bigint", "date", "bytes", "json"] as const
export type CellType = (typeof cellTypes)[number]

export interface RowStore {
  readonly store: ByteStore
  readonly isEmbedded: boolean
}

interface FileOptions {
  readonly collection: string
  readonly format: "jsonl" | "csv"
  /** The path of a module. */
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
  readonly keyFields: ReadonlyArray<string> | undefined
  /** By the names of columns. `*` stands for each column whose type is not known otherwise. */
  readonly types: ReadonlyMap<string, CellType>
  readonly decimal: "point" | "comma" | undefined
  readonly timeZone: string | undefined
  readonly ignoreUnknown: boolean
  readonly overwrite: boolean
  readonly fromLine: number
  readonly signal: AbortSignal
  readonly onProgress: (progress: ImportProgress) => void
}

/** An error about one line of the file has the property `fileLine`. */
export interface RowFiles {
  /** Each text is whole lines, without the last line end. */
  exportRows(from: RowStore, options: ExportOptions): AsyncIterable<string>
  importRows(to: RowStore, chunks: AsyncIterable<Uint8Array>, options: ImportOptions): Promise<void>
}

export const LoadRowFiles = Context.Reference<() => Promise<RowFiles>>("@reefkv/ctl/LoadRowFiles", {
  defaultValue: () => () => Promise.reject(new Error("this program has no --collection; use `reefkv ctl`"))
})
