/**
 * An open for writing deletes the tables that the MANIFEST does not list. If the MANIFEST has lost its last records,
 * those tables have the only local copy of their rows, so the store must be refused before that open.
 */
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { EngineError, MemTable } from "@reefkv/engine"
import type { Binding } from "./binding.ts"
import { endingTypes, endOf, headerBytes, headersIn, readManifest } from "./checkManifest.ts"
import { readDurableBatch } from "./durableBatch.ts"
import { encode } from "./manifestOf.ts"
import { defaults } from "./options.ts"
import { replayJournal } from "./RocksdbJournal.ts"
import { Rows } from "./Rows.ts"
import { dataFolder } from "./storeDirectory.ts"

/** The last records add the newest tables, so only this many are looked up. */
const newestTablesMax = 16

/** Throws EngineError if RocksDB's files and the journal lack a durable batch. Changes no file. */
export const checkBatches = (binding: Binding, directory: string): void => {
  const { cacheBytes, writeBufferBytes } = defaults
  const rows = new Rows(binding, { path: join(directory, dataFolder), cacheBytes, writeBufferBytes, readOnly: true })
  try {
    replayJournal(directory, rows, new MemTable())
  } finally {
    rows.close()
  }
}

/** The content of the MANIFEST up to its last complete record. RocksDB ignores a record that is cut short. */
const recordsIn = (bytes: Buffer): Buffer => {
  const headers = [...headersIn(bytes)]
  const last = headers.findLastIndex((at) => endingTypes.has(bytes[at + 6]!) && endOf(bytes, at) <= bytes.length)
  return Buffer.concat(headers.slice(0, last + 1).map((at) => bytes.subarray(at + headerBytes, endOf(bytes, at))))
}

/** A record lists a table by its number, followed by its size. */
const hasUnlistedTable = (folder: string): boolean => {
  const manifest = readManifest(folder)
  if (manifest === undefined) return false
  const records = recordsIn(manifest.bytes)
  return readdirSync(folder)
    .filter((name) => /^\d+\.sst$/.test(name))
    .map((name) => ({ name, number: Number.parseInt(name, 10) }))
    .sort((a, b) => b.number - a.number)
    .slice(0, newestTablesMax)
    .map(({ name, number }) => Buffer.from([number, statSync(join(folder, name)).size].flatMap(encode)))
    .some((entry) => records.lastIndexOf(entry) < 0)
}

/** Runs `checkBatches` only if a table is at risk, because a second open would slow down every start. */
export const refuseOutdatedManifest = (binding: Binding, directory: string): void => {
  if (readDurableBatch(directory) === 0 || !hasUnlistedTable(join(directory, dataFolder))) return
  try {
    checkBatches(binding, directory)
  } catch (cause) {
    // Only an open for writing restores a lost IDENTITY file from the MANIFEST. That open checks the journal again.
    if (!(cause instanceof EngineError && cause.reason === "other-store")) throw cause
  }
}
