/** What can still be read of `raft.db` and its journal, and whether a store needs its journals. */
import { entrySum, isSumOfGroupHead, type LogEntry } from "@reefkv/engine"
import { neededRecord } from "../info/neededRecord.ts"
import { dataRole, filePath, raftRole } from "../info/storeFile.ts"
import { decodeRecord, logFormat } from "../log/journalRecords.ts"
import type { Cell } from "./cells.ts"
import { infoNumber } from "./data.ts"
import { intactRecords } from "./journals.ts"
import { Pages } from "./Pages.ts"
import { findRoots, type Roots } from "./roots.ts"
import { gap, walkTree } from "./trees.ts"

export type LogFinding =
  | { readonly type: "entry"; readonly groupId: number; readonly entry: LogEntry }
  | { readonly type: "truncated"; readonly groupId: number; readonly index: number }
  /** The group had entries up to `index`, even if no finding has them. */
  | { readonly type: "reached"; readonly groupId: number; readonly index: number }
  /** Entries of any group may be missing here. */
  | { readonly type: "gap" }

/** Repeats the constant of schema/digests.ts, because importing that file would load Drizzle. */
const headerId = -1

function* readTables(pages: Pages, roots: Roots): Generator<LogFinding> {
  for (const step of walkTree(pages, roots.get("table raft_group"), () => true)) {
    const { columns = [], rowId: groupId } = step === gap ? {} : step
    const [, index = 0, term = 0, firstSeq = 0, sum = 0] = columns.slice(0, 5).map(Number)
    const isIntact = groupId !== undefined && isSumOfGroupHead(sum, groupId, { index, term }, firstSeq)
    yield isIntact ? { type: "truncated", groupId, index } : { type: "gap" }
  }
  for (const step of walkTree(pages, roots.get("table raft_entry"), () => true)) {
    const { columns = [], rowId = 0 } = step === gap ? {} : step
    const [, groupId = 0, index = 0, term = 0, kind = 0, sum] = columns.slice(0, -1).map(Number)
    const data = columns.at(-1)
    const entry = data instanceof Uint8Array ? { index, term, kind, data } : undefined
    const isIntact = entry !== undefined && entrySum(rowId, groupId, entry) === sum
    yield isIntact ? { type: "entry", groupId, entry } : { type: "gap" }
  }
  if (pages.isLogDamaged) yield { type: "gap" }
}

/**
 * Yields each group's last index according to its digest (log/LogDigests.ts). Only the digest reveals that a lost write
 * has hidden the last entries of a group. A missing earlier entry shows as a gap in the indexes.
 */
function* readDigests(pages: Pages, roots: Roots): Generator<LogFinding> {
  const root = roots.get("table raft_digest")
  if (root === undefined) return
  const isDigest = ({ columns }: Cell) => columns.length === 4 && columns.slice(1).every(Number.isSafeInteger)
  const steps = [...walkTree(pages, root, isDigest)]
  const [header, ...digests] = steps.filter((step) => step !== gap)
  if (steps.includes(gap)) yield { type: "gap" }
  // The digests are invalid without their header, which is deleted when an older release writes to the file.
  if (header?.rowId !== headerId) return
  if (header.columns[1] !== infoNumber(pages, roots, "last_record")) yield { type: "gap" }
  for (const { columns, rowId: groupId = 0 } of digests) {
    const index = Number(columns[1])
    // A negative index means that the store had already found a mismatch, and overwrote the digest.
    yield index < 0 ? { type: "gap" } : { type: "reached", groupId, index }
  }
}

/** Yields the findings of `raft.db` and then of its journal, in append order. The same entry can appear in both. */
export function* logRemains(directory: string): Generator<LogFinding> {
  const path = filePath(directory, raftRole)
  const pages = new Pages(path)
  try {
    const roots = findRoots(pages, raftRole, path)
    yield* readTables(pages, roots)
    yield* readDigests(pages, roots)
    const needed = neededRecord((name) => infoNumber(pages, roots, name))
    let last = infoNumber(pages, roots, "last_record") - infoNumber(pages, roots, "unmoved_records")
    const { isCut, records } = intactRecords(path, logFormat)
    for (const record of records) {
      if (record.number > last + 1) yield { type: "gap" }
      last = Math.max(last, record.number)
      const { appends, marks } = decodeRecord(record).change
      for (const [groupId, { index }] of marks) yield { type: "truncated", groupId, index }
      for (const { entries, groupId } of appends) for (const entry of entries) yield { type: "entry", groupId, entry }
    }
    if (isCut || last < needed) yield { type: "gap" }
  } finally {
    pages.close()
  }
}

/** True if `data.db` or `raft.db` in this folder is incomplete without its journal. */
export const wasLeftOpen = (folder: string): boolean =>
  [dataRole, raftRole].some((role) => {
    const path = filePath(folder, role)
    const pages = new Pages(path)
    try {
      const roots = findRoots(pages, role, path)
      return neededRecord((name) => infoNumber(pages, roots, name)) > 0
    } finally {
      pages.close()
    }
  })
