/** A database in memory, with the export and import of `ctl`. */
import { join } from "node:path"
import { openStore } from "@reefkv/embedded"
import { embeddedLeaseMs } from "../../../database/src/database/leases.ts"
import { makeDatabase } from "../../../database/src/database/makeDatabase.ts"
import { BadInput } from "../../src/transfer/FileRow.ts"
import { exportRows, importRows } from "../../src/transfer/index.ts"
import type { ExportOptions, ImportOptions } from "../../src/transfer/options.ts"

export const definition = join(import.meta.dir, "definitions.ts")

export const openFiles = async () => {
  const store = await openStore({})
  const db = makeDatabase(store, { leaseMs: embeddedLeaseMs, onEvent: () => {} })
  const rowStore = { store, isEmbedded: true }
  return {
    db,
    store,
    [Symbol.asyncDispose]: db.close,
    exported: async (collection: string, options: Partial<ExportOptions> = {}) => {
      const usual = {
        collection,
        format: "jsonl",
        definition: undefined,
        delimiter: ",",
        onProgress: () => {}
      } as const
      return `${(await Array.fromAsync(exportRows(rowStore, { ...usual, ...options }))).join("\n")}\n`
    },
    /** Returns the number of stored rows, or the error with that number. */
    imported: async (
      collection: string,
      file: string | Uint8Array,
      options: Partial<ImportOptions> = {},
      chunkBytes = 4_096
    ) => {
      const bytes = Buffer.from(file)
      const chunks = async function* () {
        for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
      }
      let stored = 0
      let unit = "line"
      try {
        await importRows(rowStore, chunks(), {
          collection,
          format: "jsonl",
          definition: undefined,
          keyFields: undefined,
          types: new Map(),
          decimal: undefined,
          timeZone: undefined,
          encoding: "utf-8",
          ignoreUnknown: false,
          overwrite: false,
          fromLine: 1,
          signal: new AbortController().signal,
          onTitle: () => {},
          onProgress: (progress) => {
            stored = progress.stored
            unit = progress.unit
          },
          ...options
        })
        return stored
      } catch (error) {
        if (!(error instanceof BadInput)) throw error
        return `${stored} stored; ${error.fileLine === undefined ? "" : `${unit} ${error.fileLine}: `}${error.message}`
      }
    }
  }
}
