/**
 * Reads the table `store_info` of `data.db` or `raft.db`.
 *
 * In `raft.db`, `last_record` is the last journal record that the table `raft_group` reflects. The entries of the last
 * `unmoved_records` of these records are still only in the journal. `next_seq` is the row number of the first such
 * entry. Rows from `next_seq` on are left over from an interrupted move, and are ignored.
 */
import { damagedFile } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { prepareRows } from "../file/connection.ts"
import { allInfo, hasLogDigests, logDigestHeader } from "../generated/statements.ts"
import { neededRecord } from "./neededRecord.ts"

/** How much of its journal a SQLite file already contains. A value that is missing in `store_info` reads as 0. */
export interface Progress {
  /** The last whole batch in `data.db`. */
  readonly lastBatch: number
  /** The progress of `raft.db`; see `RaftFile`. */
  readonly lastRecord: number
  readonly lastMoved: number
  readonly nextSeq: number | undefined
  /** The record that the journal must reach, or 0 if the file does not need its journal. */
  readonly neededRecord: number
}

export const readInfo = (db: Database): { readonly pairId: string | undefined; readonly progress: Progress } => {
  const info = new Map(prepareRows<readonly [string, string]>(db, allInfo()).all())
  const number = (name: string): number => Number(info.get(name) ?? 0)
  const progress = {
    lastBatch: number("last_batch"),
    lastRecord: number("last_record"),
    lastMoved: number("last_record") - number("unmoved_records"),
    nextSeq: info.has("next_seq") ? number("next_seq") : undefined,
    neededRecord: neededRecord(number)
  }
  return { pairId: info.get("pair_id"), progress }
}

/** The header row of the digests in `raft.db` (log/LogDigests.ts), which repeats the progress. */
export type LogHeader = readonly [lastRecord: number, lastMoved: number, nextSeq: number]

export const hasLogDigestTable = (db: Database): boolean => db.prepare(hasLogDigests()).get() !== undefined
export const readLogHeader = (db: Database): LogHeader | undefined =>
  hasLogDigestTable(db) ? prepareRows<LogHeader>(db, logDigestHeader()).get() : undefined

/** Throws EngineError if the page of `store_info` is outdated. Loading the file would then delete entries that it needs. */
export const checkLogProgress = (
  db: Database,
  path: string,
  { lastMoved, lastRecord, nextSeq = 0 }: Progress
): void => {
  const header = readLogHeader(db)
  if (header === undefined || (header[0] <= lastRecord && header[1] <= lastMoved && header[2] <= nextSeq)) return
  throw damagedFile(`the table store_info (it ends at record ${lastRecord}, the digests at record ${header[0]})`, path)
}
