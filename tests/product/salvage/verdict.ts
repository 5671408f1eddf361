/**
 * How a damage trial is judged. The invariant is: files that do not match what the store wrote are never the source of a backup, a
 * snapshot or a salvage that claims to be complete, and the mismatch is reported without anyone asking.
 */
import { Database } from "bun:sqlite"
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { scratch } from "./support.ts"

/**
 * - `error`: the store refused to start, or calls failed. No answer was wrong.
 * - `correct`: every answer was right, and nothing was reported.
 * - `reported`: the store reported damage before any call had read it.
 * - `silent`: rows were wrong without a report, or a copy of the data had wrong rows.
 */
export const outcomes = ["error", "correct", "reported", "silent"] as const

export interface Verdict {
  readonly outcome: (typeof outcomes)[number]
  /** The violations of the invariant. A silent trial has at least one. */
  readonly faults: ReadonlyArray<string>
  /** What the store has said. */
  readonly message?: string | undefined
}

export interface Observed {
  /** The damage has changed a row of the file, so the store must report it, even if no read of the trial needs that row. */
  readonly changesRows: boolean
  readonly isRefused: boolean
  readonly isReported: boolean
  readonly reads: { readonly wrong: number; readonly failed: number }
  /** Wrong rows that a report does not excuse, such as those in a backup. */
  readonly spread: ReadonlyArray<string>
}

export const judge = ({ changesRows, isRefused, isReported, reads, spread }: Observed): Verdict => {
  const isNoticed = isRefused || isReported
  const faults = [
    ...spread,
    ...(reads.wrong > 0 && !isNoticed ? [`${reads.wrong} reads were wrong without a report`] : []),
    ...(changesRows && !isNoticed ? ["changed rows were not reported by the check"] : [])
  ]
  const isSilent = spread.length > 0 || (!isNoticed && (reads.wrong > 0 || (changesRows && reads.failed === 0)))
  if (isSilent) return { outcome: "silent", faults }
  if (isReported && !isRefused) return { outcome: "reported", faults }
  return { outcome: isRefused || reads.failed > 0 ? "error" : "correct", faults }
}

/** Without damage, any report or error is a false alarm. */
export const judgeControl = (verdict: Verdict): Verdict =>
  verdict.outcome === "correct" ? verdict : { ...verdict, faults: [...verdict.faults, "a false alarm"] }

/** The rows of the engine's and the log's tables as SQLite reads them, or undefined if it finds the file corrupt. */
const rowsIn = (path: string, ids: ReadonlyArray<number>): ReadonlyArray<unknown> | undefined => {
  // SQLite would create files beside the original.
  using files = scratch()
  copyFileSync(path, files.source)
  try {
    using db = new Database(files.source, { safeIntegers: true })
    if (path.endsWith("raft.db"))
      return ["entry", "group"].map((name) => db.query(`SELECT * FROM raft_${name}`).values())
    const roots = db.query("SELECT value FROM store_info WHERE name = 'roots'").values()
    return [roots, ...ids.map((id) => db.query("SELECT data FROM blocks WHERE id = ?").values(id))]
  } catch (error) {
    if (error instanceof Error && /malformed|corrupt|not a database/.test(error.message)) return undefined
    throw error
  }
}

const blockIdsIn = (path: string): ReadonlyArray<number> => {
  if (path.endsWith("raft.db")) return []
  using files = scratch()
  copyFileSync(path, files.source)
  using db = new Database(files.source)
  return db
    .query<{ id: number }, []>("SELECT id FROM blocks")
    .all()
    .map(({ id }) => id)
}

/** The engine looks blocks up by their ids, so a row with another id changes nothing. */
export const hasOtherRows = (file: string, intact: string, damaged: string): boolean => {
  const ids = blockIdsIn(join(intact, file))
  return !isDeepStrictEqual(rowsIn(join(intact, file), ids), rowsIn(join(damaged, file), ids))
}
