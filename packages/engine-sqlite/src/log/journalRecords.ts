/**
 * The records of the raft log's journal (journal/RecordFormat.ts). The content of one is:
 *
 *   f64 first row · change (logChange.ts)
 */
import type { ByteWriter } from "../journal/ByteWriter.ts"
import { RecordFormat, type StoredRecord } from "../journal/RecordFormat.ts"
import { type LogChange, readChange, writeChange } from "./logChange.ts"

const seqBytes = 8

export const logFormat = new RecordFormat({
  magic: "RKVl",
  // Since version 2, `raft.db` can contain a record's other changes while its entries are still only in the journal.
  version: 2,
  title: "the log's journal",
  database: "raft.db",
  isOverwritten: true,
  fixedBytes: seqBytes
})

export interface JournalRecord {
  readonly number: number
  /** The row of `raft_entry` for the first entry of the change. */
  readonly seq: number
  readonly change: LogChange
}

export const encodeRecord = (out: ByteWriter, seq: number, change: LogChange): void => {
  logFormat.begin(out)
  out.float64(seq)
  writeChange(out, change)
}

export const decodeRecord = ({ content, number }: StoredRecord): JournalRecord => ({
  number,
  seq: content.readDoubleLE(0),
  change: readChange(content.subarray(seqBytes))
})
