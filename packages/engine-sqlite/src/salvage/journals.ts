/** Reads the intact records of both journals, also those behind a damaged one. */
import { existsSync, readFileSync } from "node:fs"
import { journalPath, sides } from "../journal/JournalFiles.ts"
import type { RecordFormat, StoredRecord } from "../journal/RecordFormat.ts"
import { format } from "../table/Journal.ts"

/** The records are ascending. `isCut`: a later record may have existed. */
export const intactRecords = (path: string, journal: RecordFormat) => {
  const files = sides
    .map((side) => journalPath(path, side))
    .filter(existsSync)
    .map((file) => journal.salvageRecords(readFileSync(file)))
  const records: ReadonlyArray<StoredRecord> = files.flatMap((file) => file.records).sort((a, b) => a.number - b.number)
  // A cut in the older file shows in the numbers of the records, if it matters.
  const newest = files.filter((file) => file.records.length === 0 || file.records.at(-1) === records.at(-1))
  return { records, isCut: newest.some(({ isCut }) => isCut) }
}

export interface Batches {
  /** These continue the engine's files without a gap. */
  readonly next: ReadonlyArray<Uint8Array>
  readonly afterGap: ReadonlyArray<Uint8Array>
}

/**
 * The batches of the data journal after `lastBatch`. That number has no checksum, so the batches that lead up to it are included.
 * Writing them again changes nothing.
 */
export const batchesAfter = (path: string, lastBatch: number): Batches => {
  const { records } = intactRecords(path, format)
  const first = records.findIndex(({ number }) => number > lastBatch)
  if (first < 0) return { next: [], afterGap: [] }
  const isInRun = (at: number) => records[at]?.number === lastBatch + 1 + at - first
  const contents = (keep: (at: number) => boolean) => records.filter((_, at) => keep(at)).map(({ content }) => content)
  return { next: contents(isInRun), afterGap: contents((at) => at >= first && !isInRun(at)) }
}
