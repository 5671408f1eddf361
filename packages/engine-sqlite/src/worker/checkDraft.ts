/**
 * Verifies a complete draft (Draft.ts) before it replaces `data.db`. The check covers all blocks and values, and
 * SQLite's pages. It opens new connections, because the writer's
 * page cache would hide a lost write. Flushes may continue meanwhile. Runs on a worker thread, so it must not import
 * Effect.
 *
 * The rows are checked in bounded steps, starting at the position saved in the draft. The pages are checked last, all
 * in one step.
 */
import type { Database } from "better-sqlite3"
import type { Finding } from "../blocks/BlockTable.ts"
import { verifyStep } from "../blocks/walk.ts"
import { checkPages } from "../file/checkPages.ts"
import { connect } from "../file/connection.ts"
import { repeatingFailedReads, wrongContent } from "../file/corruption.ts"
import { without } from "../trees/bounds.ts"
import { TreeTable } from "../trees/TreeTable.ts"
import { checkPositionOf, draftPath, infoOf, isComplete, rangesFrom } from "./Draft.ts"

/** A step checks at most about this much of each family. Tests lower the limit, to get several steps with little data. */
export const checkLimits = { stepBytes: 16 * 1024 * 1024 }
/** The position after the last row. */
export const pagesPosition = "pages"
const cacheBytes = 1024 * 1024
/** The rows of `store_info` that identify the file's engine, role and store. */
const identityNames = ["engine", "part", "pair_id"]

const reading = <A>(path: string, read: (db: Database) => A): A => {
  const db = connect(path, { cacheBytes, readonly: true })
  try {
    return read(db)
  } finally {
    db.close()
  }
}

/** Throws unless the source has the same damage, which the copy has then only kept visible. */
const assertInherited = (finding: Finding, source: TreeTable): void => {
  const problem = `the rows of ${finding.cf} are damaged: ${finding.cause}`
  if (finding.isUnreadable) throw Object.assign(new Error(problem), { code: "SQLITE_CORRUPT" })
  const inSource = verifyStep(source, finding, Number.POSITIVE_INFINITY).found.filter((one) => !one.isUnreadable)
  if (without(finding, inSource).length > 0) throw wrongContent(problem)
}

/** Checks one step's rows from `position` on, and returns the next position. */
const checkRows = (draft: TreeTable, source: TreeTable, position: string): string => {
  for (const range of rangesFrom(position)) {
    const { found, next } = verifyStep(draft, range, checkLimits.stepBytes)
    for (const finding of found) assertInherited(finding, source)
    if (next !== undefined) return `${range.cf}:${next.toHex()}`
  }
  return pagesPosition
}

/**
 * Checks `store_info` and the next rows. Returns the next position, or undefined if the caller should now check the
 * pages.
 */
const checkContent = (draft: Database, source: Database): string | undefined => {
  // Read each file in one transaction, so that its blocks are of the same commit. Closing the connection ends it.
  for (const db of [draft, source]) db.exec("BEGIN")
  const [own, other] = [infoOf(draft), infoOf(source)]
  // Check that the draft is still marked as complete. If the disk has lost its last commits, it is consistent but lacks
  // rows.
  if (!isComplete(own)) throw wrongContent("the last rows are missing")
  if (identityNames.some((name) => own.get(name) !== other.get(name))) throw wrongContent("store_info is corrupt")
  const table = new TreeTable(draft)
  table.checkRoots()
  const position = checkPositionOf(own)
  if (position === pagesPosition) return undefined
  const next = checkRows(table, new TreeTable(source), position)
  // A small draft needs only one step.
  return position === "" && next === pagesPosition ? undefined : next
}

/**
 * Runs one step of verifying the draft that belongs to the file at `path`. Throws if the draft is incomplete or
 * corrupt. Returns the position to save for the next step, or undefined if the draft has passed.
 */
export const checkDraft = (path: string): string | undefined => {
  const next = repeatingFailedReads(() =>
    reading(draftPath(path), (draft) => reading(path, (source) => checkContent(draft, source)))
  )
  if (next === undefined) repeatingFailedReads(() => checkPages(draftPath(path)))
  return next
}
