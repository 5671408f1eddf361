/** One SQL copy, and its comparison with `list` at the timestamp of each query. */
import { expect } from "bun:test"
import type { Database } from "../../../packages/reefkv/src/index.ts"
import { openSql, type Sql } from "../../../packages/reefkv/src/sql.ts"
import { checking, type newSavings, type savings } from "./accounts.ts"
import { repeatDuring } from "./repeatDuring.ts"

export type Count = (what: string, amount?: number) => void

export class Reader {
  private readonly db: Database
  private readonly sql: Sql
  private readonly tables: ReadonlyArray<typeof checking | typeof savings | typeof newSavings>
  private readonly count: Count
  private last: unknown

  constructor(db: Database, version: typeof savings | typeof newSavings, count: Count, directory?: string) {
    this.db = db
    this.tables = [checking, version]
    this.sql = openSql(db, [{ collection: checking, search: ["note"] }, version], { directory })
    this.count = count
  }

  async compare(): Promise<void> {
    const { count, db, sql, tables } = this
    const before = await db.raw.snapshot().timestamp()
    const { results, timestamp } = await sql.batch([
      ...tables.map(({ name }) => ({ sql: `select * from ${name} order by _key` })),
      { sql: "select c.* from checking_search('w1') s left join checking c on c.rowid = s.rowid order by _key" }
    ])
    expect(timestamp).toBeGreaterThanOrEqual(before)
    const snapshot = db.snapshot({ timestamp })
    const lists = await Promise.all(tables.map((table) => snapshot.in(table).list().toArray()))
    const listed = lists.map((rows) => rows.map(([[_key], row]) => ({ _key, ...row })))
    const selected = results.map(({ columns, rows }) =>
      rows.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])))
    )
    expect(selected).toEqual([...listed, listed[0]!.filter(({ note }) => note.includes("w1"))])
    count("comparisons")
    count("rows", listed.flat().length)
    if (!Bun.deepEquals(listed, this.last)) count("states")
    this.last = listed
  }

  /** Compares until `work` has ended. Meanwhile a call may fail, but only with one of these reasons or codes. */
  async compareDuring(work: Promise<unknown>, reasons: ReadonlyArray<string> = []): Promise<void> {
    const compare = () =>
      this.compare().catch((error) => {
        const cause = [error.reason, error.code].find((one) => reasons.includes(one))
        if (cause === undefined) throw error
        this.count(`failed with ${cause}`)
      })
    // Two callers, so that queries also wait for each other.
    await Promise.all([repeatDuring(work, 20, compare), repeatDuring(work, 70, compare)])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.sql.close()
  }
}
