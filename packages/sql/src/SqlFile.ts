/**
 * The SQLite side. The file has no name: SQLite creates it when its cache is full, and the system frees it when the process ends.
 * So no file is ever opened again, by this process or another one.
 */
import Database from "better-sqlite3"
import type { Cell, Column, Layout } from "./layout.ts"
import type { SqlResult, SqlStatement } from "./types.ts"

/** Not INTEGER, which would make a key the rowid, and refuse fractions. */
const affinities = {
  string: "TEXT",
  date: "TEXT",
  json: "TEXT",
  number: "REAL",
  integer: "INT",
  boolean: "INT",
  bigint: "",
  any: ""
}
const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`
const listOf = (names: ReadonlyArray<string>, prefix = ""): string => names.map((name) => prefix + quoted(name)).join()
const namesOf = (columns: ReadonlyArray<Column>) => columns.map(({ name }) => name)
const declared = (columns: ReadonlyArray<Column>) =>
  columns.map(({ name, type }) => `${quoted(name)} ${affinities[type]}`)
const marks = (columns: ReadonlyArray<Column>) => columns.map(() => "?").join()

/** A PRAGMA acts while it is prepared, and SQLite calls ATTACH and BEGIN read-only. So the first word is checked first. */
const leading = /^(?:\s|--[^\n]*|\/\*[\s\S]*?\*\/)*/
const firstWord = /^(?:explain\s+query\s+plan\s+)?(?:select|with|values)\b/i
const statementsMax = 256
const rowsMax = 1_000_000

export class SqlFile {
  private readonly db: Database.Database
  private readonly statements = new Map<string, Database.Statement>()

  constructor(path: string) {
    this.db = new Database(path)
    this.db.pragma("journal_mode = MEMORY")
  }

  create({ fields, keys, name, search }: Layout): void {
    const primary = `PRIMARY KEY (${listOf(namesOf(keys))})`
    const expiries = quoted(`${name}\texpiries`)
    if (search.length > 0) this.db.exec(`DROP TABLE IF EXISTS ${quoted(`${name}_search`)}`)
    this.db.exec(`
      DROP TABLE IF EXISTS ${quoted(name)};
      DROP TABLE IF EXISTS ${expiries};
      CREATE TABLE ${quoted(name)} (${declared([...keys, ...fields])}, ${primary});
      CREATE TABLE ${expiries} (${declared(keys)}, _ms REAL, ${primary}) WITHOUT ROWID;
      CREATE INDEX ${quoted(`${name}\tdue`)} ON ${expiries} (_ms)`)
  }

  /** After the first rows, which is faster than before them. */
  index({ indexes, name, search }: Layout): void {
    const [table, text] = [quoted(name), quoted(`${name}_search`)]
    for (const [i, on] of indexes.entries())
      this.db.exec(`CREATE INDEX ${quoted(`${name}\t${i}`)} ON ${table} (${listOf(on)})`)
    if (search.length === 0) return
    const [columns, before, after] = [listOf(search), listOf(search, "old."), listOf(search, "new.")]
    const add = `INSERT INTO ${text} (rowid, ${columns}) VALUES (new.rowid, ${after});`
    const remove = `INSERT INTO ${text} (${text}, rowid, ${columns}) VALUES ('delete', old.rowid, ${before});`
    const on = (event: string) => `CREATE TRIGGER ${quoted(`${name}\t${event}`)} AFTER ${event} ON ${table}`
    this.db.exec(`
      CREATE VIRTUAL TABLE ${text} USING fts5(${columns}, content=${table}, tokenize='unicode61 remove_diacritics 2');
      INSERT INTO ${text} (${text}) VALUES ('rebuild');
      ${on("INSERT")} BEGIN ${add} END;
      ${on("DELETE")} BEGIN ${remove} END;
      ${on("UPDATE")} WHEN (${before}) IS NOT (${after}) BEGIN ${remove} ${add} END`)
  }

  analyze({ name }: Layout): void {
    this.db.exec(`ANALYZE main.${quoted(name)}`)
  }

  /**
   * `cells` has for each change its expiry (null for a delete), its key, and the fields of a put. Then deletes the rows that have
   * expired at `nowMs`, and returns the next expiry.
   */
  apply({ fields, keys, name }: Layout, cells: ReadonlyArray<Cell>, nowMs: number): number {
    const [table, expiries, key] = [quoted(name), quoted(`${name}\texpiries`), listOf(namesOf(keys))]
    const names = namesOf(fields)
    const update = names.length === 0 ? "NOTHING" : `UPDATE SET (${listOf(names)}) = (${listOf(names, "excluded.")})`
    const put = this.prepared(`INSERT INTO ${table} VALUES (${marks([...keys, ...fields])}) ON CONFLICT DO ${update}`)
    const remove = this.prepared(`DELETE FROM ${table} WHERE (${key}) = (${marks(keys)})`)
    const setExpiry = this.prepared(`REPLACE INTO ${expiries} VALUES (${marks(keys)}, ?)`)
    const removeExpiry = this.prepared(`DELETE FROM ${expiries} WHERE (${key}) = (${marks(keys)})`)
    const next = this.prepared(`SELECT min(_ms) FROM ${expiries}`).pluck()
    return this.db.transaction(() => {
      let hasExpiries = next.get() !== null
      for (let at = 0; at < cells.length; ) {
        const expiresMs = cells[at++]
        const row = cells.slice(at, at + keys.length + (expiresMs === null ? 0 : fields.length))
        at += row.length
        ;(expiresMs === null ? remove : put).run(...row)
        if (Number.isFinite(expiresMs)) {
          hasExpiries = true
          setExpiry.run(...row.slice(0, keys.length), expiresMs)
        } else if (hasExpiries) removeExpiry.run(...row.slice(0, keys.length))
      }
      if (!hasExpiries) return Number.POSITIVE_INFINITY
      this.prepared(`DELETE FROM ${table} WHERE (${key}) IN (SELECT ${key} FROM ${expiries} WHERE _ms <= ?)`).run(nowMs)
      this.prepared(`DELETE FROM ${expiries} WHERE _ms <= ?`).run(nowMs)
      return (next.get() as number | null) ?? Number.POSITIVE_INFINITY
    })()
  }

  select(statements: ReadonlyArray<SqlStatement>): Array<SqlResult> {
    return statements.map(({ params = [], sql }) => {
      const text = sql.replace(leading, "")
      // The space keeps it apart from this class's own statements.
      const statement = firstWord.test(text) ? this.prepared(` ${text}`) : undefined
      if (!statement?.readonly) throw new Error("only SELECT is allowed. Write through db.in(collection)")
      const rows: SqlResult["rows"] = []
      for (const row of statement.raw().safeIntegers().iterate(params) as Iterable<Array<unknown>>) {
        for (let i = 0; i < row.length; i++)
          if (typeof row[i] === "bigint" && Number.isSafeInteger(Number(row[i]))) row[i] = Number(row[i])
        if (rows.push(row) > rowsMax) throw new Error(`the result has more than ${rowsMax} rows. Add a LIMIT`)
      }
      return { columns: statement.columns().map(({ name }) => name), rows }
    })
  }

  close(): void {
    this.db.close()
  }

  private prepared(sql: string): Database.Statement {
    if (this.statements.size > statementsMax) this.statements.clear()
    const statement = this.statements.get(sql) ?? this.db.prepare(sql)
    this.statements.set(sql, statement)
    return statement
  }
}

export type Request = readonly [method: keyof SqlFile, ...args: Array<unknown>]
export type Answer = { readonly value?: unknown; readonly problem?: string }

export const answer = (file: SqlFile, [method, ...args]: Request): Answer => {
  try {
    return { value: Reflect.apply(file[method], file, args) }
  } catch (error) {
    return { problem: (error as Error).message }
  }
}
