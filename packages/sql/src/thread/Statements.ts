/** Prepares each of the thread's own statements once. Their number is bounded by the tables of the file. */
import type { Database, Statement } from "better-sqlite3"

export class Statements {
  readonly db: Database
  private readonly prepared = new Map<string, Statement>()

  constructor(db: Database) {
    this.db = db
  }

  of(sql: string): Statement {
    if (!this.prepared.has(sql)) this.prepared.set(sql, this.db.prepare(sql))
    return this.prepared.get(sql)!
  }

  /** Returns the first cell of the result, or undefined if it has no row. */
  cell<A>(sql: string, ...params: ReadonlyArray<unknown>): A {
    return this.of(sql).pluck().get(params) as A
  }

  hasTable(name: string): boolean {
    return this.cell("SELECT 1 FROM sqlite_schema WHERE name = ?", name) !== undefined
  }
}
