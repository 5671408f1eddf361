/**
 * Detects that `raft.db` has lost a write. An outdated page has valid checksums, but it can bring back an old vote or
 * hide the last entries of a group.
 *
 * The table `raft_digest` has one digest per group. The digest is computed from the in-memory index, and stored in the
 * transaction that writes the group. When the file is opened, the index is rebuilt from the rows and compared with the
 * digests. Obsolete rows therefore do not affect a digest, and rewriting the file cannot hide a mismatch. While the log
 * is open, each read is checked against the index.
 *
 * A header row repeats the progress that `store_info` records. If the header is missing, all digests are invalid, and
 * the next flush of the journal (LogFlush.ts) rewrites them.
 */
import { EngineError, groupSum } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { prepareRows } from "../file/connection.ts"
import * as sql from "../generated/statements.ts"
import { hasLogDigestTable, type LogHeader, readLogHeader } from "../info/readInfo.ts"
import type { GroupIndex } from "./GroupIndex.ts"

type Digest = readonly [lastIndex: number, entriesSum: number, stateSum: number]

/** Stored for a group with a mismatch, so that later writes do not make it look intact. */
const mismatched: Digest = [-1, 0, 0]

const digestOf = (groupId: number, group: GroupIndex): Digest => [
  group.lastIndex,
  group.entriesSum(),
  groupSum(groupId, group.truncated, group.firstSeq, group.state)
]

/** Says how a group differs from its digest, or returns undefined. */
const differenceOf = (groupId: number, group: GroupIndex | undefined, stored: Digest | undefined) => {
  if (stored === undefined) return "it has no digest"
  if (stored[0] === mismatched[0]) return "found at an earlier start"
  if (group === undefined) return "the group is missing"
  const [lastIndex, entriesSum, stateSum] = digestOf(groupId, group)
  if (lastIndex !== stored[0]) return `expected last index ${stored[0]}, found ${lastIndex}`
  if (entriesSum !== stored[1]) return "its entries differ"
  // Ignore a state that fails its checksum. It is reported by a separate error, which is cleared when the state is
  // written again.
  return stateSum === stored[2] || group.damage !== undefined ? undefined : "its state differs"
}

export class LogDigests {
  private readonly db: Database
  private readonly path: string
  /** False until the file has a digest for every group. */
  private isComplete = false
  readonly mismatches = new Map<number, EngineError>()

  constructor(db: Database, path: string) {
    this.db = db
    this.path = path
  }

  /**
   * Compares each group with its digest, and records the mismatches. `groups` must be loaded from the file, with no
   * later journal record applied yet.
   */
  compare(groups: ReadonlyMap<number, GroupIndex>): void {
    const { db, path } = this
    this.isComplete = readLogHeader(db) !== undefined
    if (!this.isComplete) return
    const rows = prepareRows<readonly [number, ...Digest]>(db, sql.allLogDigests()).all()
    const stored = new Map(rows.map(([groupId, ...digest]) => [groupId, digest]))
    for (const groupId of new Set([...groups.keys(), ...stored.keys()])) {
      const cause = differenceOf(groupId, groups.get(groupId), stored.get(groupId))
      if (cause === undefined) continue
      const message = `the disk has lost or damaged a write: the Raft log of group ${groupId} does not match its digest (${cause})`
      this.mismatches.set(groupId, new EngineError({ reason: "corrupt", message, groupId, path }))
    }
  }

  /**
   * Writes the digests of the `changed` groups. Call it in the transaction that writes these groups, after `store_info`
   * is written. Call `onCommitted` after the commit.
   */
  write(groups: ReadonlyMap<number, GroupIndex>, changed: Iterable<number>, header: LogHeader): void {
    const { db, isComplete } = this
    if (!isComplete) db.exec(hasLogDigestTable(db) ? sql.deleteLogDigests() : sql.createLogDigests())
    const [put, remove] = [db.prepare(sql.putLogDigest()), db.prepare(sql.deleteLogDigest())]
    for (const groupId of isComplete ? changed : groups.keys()) {
      const group = groups.get(groupId)
      if (this.mismatches.has(groupId)) put.run(groupId, ...mismatched)
      else if (group === undefined) remove.run(groupId)
      else put.run(groupId, ...digestOf(groupId, group))
    }
    db.prepare(sql.putLogDigestHeader()).run(...header)
  }

  onCommitted(): void {
    this.isComplete = true
  }
}
