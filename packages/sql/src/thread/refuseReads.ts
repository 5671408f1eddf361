/**
 * The last guard against an outdated answer. The calling thread finds a statement's tables in its text, and brings them
 * up to date. If it missed one, the file could still have that table. SQLite's compiled program shows what is really read.
 */
import { quoted } from "../names.ts"
import type { BoundStatement } from "../protocol.ts"
import type { Statements } from "./Statements.ts"

interface Instruction {
  readonly opcode: string
  readonly p2: number
  readonly p3: number
  readonly p4: string
}

/** Throws if the statement reads one of the tables with these quoted names, or one of their indexes. */
export const refuseReads = (statements: Statements, { params, sql }: BoundStatement, names: Array<string>): void => {
  if (names.length === 0 || /^explain\b/i.test(sql)) return
  const all = statements.of("SELECT tbl_name, rootpage FROM sqlite_schema WHERE type IN ('table', 'index')").raw().all()
  const refused = (all as Array<[string, number]>).filter(([table]) => names.includes(quoted(table)))
  if (refused.length === 0) return
  /** The root pages of the file that a statement opens, and the addresses of its virtual tables. */
  const openedBy = (text: string, values: BoundStatement["params"]): Array<number | string> =>
    (statements.db.prepare(`EXPLAIN ${text}`).all(values) as Array<Instruction>).flatMap(({ opcode, p2, p3, p4 }) =>
      opcode === "VOpen" ? p4 : (opcode === "OpenRead" || opcode === "ReopenIdx") && p3 === 0 ? p2 : []
    )
  const opened = openedBy(sql, params)
  for (const [table, rootPage] of refused) {
    if (opened.includes(rootPage || openedBy(`SELECT 1 FROM ${quoted(table)}`, [])[0]!))
      throw new Error(`the statement reads ${table}, which is not up to date. Spell out that name in the statement`)
  }
}
