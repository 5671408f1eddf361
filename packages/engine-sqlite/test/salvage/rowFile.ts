/** Writes `data.db` in version 4, as release 0.14 did. The engine no longer can. */
import { mkdirSync, readFileSync } from "node:fs"
import { dirname } from "node:path"
import { allFamilies, type ColumnFamily, rowSum, type WriteBatch } from "@reefkv/engine"
import Database from "better-sqlite3"
import { addRow, familyTags, noRows } from "../../src/rows/digests.ts"

const tableOf = (cf: ColumnFamily) =>
  cf === "default" || cf === "raw"
    ? `CREATE TABLE cf_${cf} (id INTEGER PRIMARY KEY, key BLOB UNIQUE, sum INTEGER, value BLOB);`
    : `CREATE TABLE cf_${cf} (key BLOB PRIMARY KEY, sum INTEGER, value BLOB) WITHOUT ROWID;`
const rowsPerDigest = 512
const usualOrder = ["default", "lock", "write", "raft", "raw", "raw_lock", "raw_write"] as const

export const createRowFile = (path: string, order: ReadonlyArray<ColumnFamily> = usualOrder): void => {
  mkdirSync(dirname(path), { recursive: true })
  new Database(path)
    .exec(`PRAGMA auto_vacuum = INCREMENTAL; PRAGMA user_version = 4; PRAGMA synchronous = OFF;
      CREATE TABLE __drizzle_migrations (id SERIAL PRIMARY KEY, hash text, created_at numeric);
      CREATE TABLE store_info (name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID;
      ${order.map(tableOf).join("")}
      CREATE TABLE row_digest (position BLOB PRIMARY KEY, rows INTEGER, bytes INTEGER, sum INTEGER) WITHOUT ROWID`)
    .close()
}

/** Applies the puts and deletes as batch `number`, and returns the file. */
export const writeRowFile = (path: string, batch: WriteBatch, number: number): Buffer => {
  const db = new Database(path).exec("PRAGMA synchronous = OFF; BEGIN; DELETE FROM row_digest")
  for (const { cf, key, type, value } of batch.ops) {
    const put = `INSERT INTO cf_${cf} (key, sum, value) VALUES (?, ?, ?) ON CONFLICT (key)
      DO UPDATE SET sum = excluded.sum, value = excluded.value`
    if (type === "put") db.prepare(put).run(key, rowSum(key, value), value)
    else db.prepare(`DELETE FROM cf_${cf} WHERE key = ?`).run(key)
  }
  const addDigest = db.prepare("INSERT INTO row_digest VALUES (?, ?, ?, ?)")
  addDigest.run(Buffer.alloc(0), number, number, 0)
  for (const cf of allFamilies) {
    const rows = db.prepare(`SELECT key, sum, value FROM cf_${cf} ORDER BY key`).raw().all()
    for (let at = 0; at === 0 || at < rows.length; at += rowsPerDigest) {
      const totals = { ...noRows }
      for (const [key, sum, value] of rows.slice(at, at + rowsPerDigest)) addRow(totals, key, sum, value)
      addDigest.run(Buffer.of(familyTags[cf], ...(at === 0 ? [] : rows[at][0])), totals.rows, totals.bytes, totals.sum)
    }
  }
  db.exec(`REPLACE INTO store_info VALUES ('last_batch', '${number}'); COMMIT`).close()
  return readFileSync(path)
}
