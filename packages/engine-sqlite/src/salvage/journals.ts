/**
 * Reads the intact records of the data journal and the Raft log's journal, including records after a corrupt or
 * unreadable record.
 */

import { format } from "../journal/Journal.ts"
import { journalPath, sides } from "../journal/JournalFiles.ts"
import type { RecordFormat, StoredRecord } from "../journal/RecordFormat.ts"
import { readFileSectors } from "./sectors.ts"

/** The number of bytes needed to tell whether a record starts at a position. */
const markBytes = 4

const salvageFile = (path: string, journal: RecordFormat) => {
  const { bytes, holes } = readFileSectors(path)
  const found = journal.salvageRecords(bytes)
  const isUnreadable = (at: number) => holes.some(([start, end]) => start < at + markBytes && at < end)
  return {
    ...found,
    isStartUnreadable: isUnreadable(journal.recordsAt),
    isEndUnreadable: isUnreadable(found.records.at(-1)?.next ?? journal.recordsAt)
  }
}

/**
 * Returns the intact records of a journal in ascending order. `isCut` is true if a further record may have followed
 * them. `isEndUnreadable` is true if the disk cannot read the position of such a record, which a mere crash would not
 * cause.
 */
export const intactRecords = (path: string, journal: RecordFormat) => {
  const files = sides.map((side) => salvageFile(journalPath(path, side), journal))
  const records: ReadonlyArray<StoredRecord> = files.flatMap((file) => file.records).sort((a, b) => a.number - b.number)
  // Only the end of the newest file needs checking. If the older file has lost needed records, the record numbers show
  // a gap.
  const newest = files.filter((file) => file.records.length === 0 || file.records.at(-1) === records.at(-1))
  // A reused file can look like the older one if only the records of its previous use are readable.
  const mayHideNewest = (file: (typeof files)[number]) =>
    newest.includes(file) ? file.isEndUnreadable : journal.options.isOverwritten && file.isStartUnreadable
  const isEndUnreadable = files.some(mayHideNewest)
  return { records, isEndUnreadable, isCut: isEndUnreadable || newest.some(({ isCut }) => isCut) }
}

export interface Batches {
  /** The batches that continue the engine's files without a gap. */
  readonly next: ReadonlyArray<Uint8Array>
  /** The number of the last batch that the engine's files and `next` contain. */
  readonly last: number
  readonly afterGap: ReadonlyArray<Uint8Array>
  /** The newest batches may be in sectors that the disk cannot read. */
  readonly isEndUnreadable: boolean
}

/**
 * Returns the batches of the data journal after `lastBatch`. The consecutive batches that lead up to `lastBatch` are
 * included too, because that number has no checksum and may be wrong. Applying them again changes nothing.
 */
export const batchesAfter = (path: string, lastBatch: number): Batches => {
  const { isEndUnreadable, records } = intactRecords(path, format)
  const first = records.findIndex(({ number }) => number > lastBatch)
  if (first < 0) return { next: [], last: lastBatch, afterGap: [], isEndUnreadable }
  const isInRun = (at: number) => records[at]?.number === lastBatch + 1 + at - first
  const contents = (keep: (at: number) => boolean) => records.filter((_, at) => keep(at)).map(({ content }) => content)
  const last = records.findLast((_, at) => isInRun(at))?.number ?? lastBatch
  return { next: contents(isInRun), last, afterGap: contents((at) => at >= first && !isInRun(at)), isEndUnreadable }
}
