/** Drizzle's schema is the only definition of the tables. `releasedMigrations/` has the SQL that the releases ran. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { columnFamilies } from "@reefkv/engine"
import Database from "better-sqlite3"
import { integer, sqliteTable } from "drizzle-orm/sqlite-core"
import { fillFunctions } from "../../src/file/fillFunctions.ts"
import { migrate } from "../../src/file/migrate.ts"
import * as statements from "../../src/generated/statements.ts"
import { dataRole, raftRole } from "../../src/info/storeFile.ts"
import { migrationsOf } from "../../src/schema/migrations.ts"
import { dataVersions, raftVersions } from "../../src/schema/versions.ts"

/** The last version with rows. Later versions need a conversion. */
const rowsRole = { ...dataRole, migrations: migrationsOf("data.db", dataVersions.slice(0, 4)) }
const roles = [rowsRole, raftRole]
const releasedVersions = [1, 2, 3]

const versionsOf = { "data.db": dataVersions, "raft.db": raftVersions }

/** The newest version is created by the generated SQL. */
const created = (role, version?: number) => {
  const db = new Database(":memory:")
  migrate(
    db,
    version ? { ...role, migrations: migrationsOf(role.name, versionsOf[role.name].slice(0, version)) } : role
  )
  return db
}

const firstRows = {
  "data.db": columnFamilies.map((cf) => `INSERT INTO cf_${cf} VALUES (x'6201', x'02'), (x'61', x'')`).join(";"),
  "raft.db": `INSERT INTO raft_group VALUES (7, 1, 1, 2, x'09'), (8, 0, 0, 9, NULL);
    INSERT INTO raft_entry VALUES (1, 7, 1, 1, 0, x'01'), (2, 7, 2, 1, 0, x'02'), (3, 7, 3, 1, 1, x'03'), (4, 7, 3, 2, 0, x'04')`
}

/** A file as a release left it, with rows since its first version. */
const released = ({ name }, version: number) => {
  const db = new Database(":memory:")
  for (const [short, fill] of Object.entries(fillFunctions)) db.function(`reefkv_${short}`, fill)
  db.exec("CREATE TABLE __drizzle_migrations (id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric)")
  for (let n = 1; n <= version; n++) {
    const migration = name.replace(".db", `_000${n}`)
    db.exec(readFileSync(join(import.meta.dir, `../releasedMigrations/${migration}.sql`), "utf8"))
    db.prepare("INSERT INTO __drizzle_migrations (hash, created_at) VALUES (?, ?)").run(migration, n)
    if (n === 1) db.exec(firstRows[name])
  }
  return db
}

const namesIn = (db) => db.prepare("SELECT * FROM pragma_table_list WHERE name NOT LIKE 'sqlite%' ORDER BY name").all()
/** All that SQLite knows of tables, views and indexes, without the spelling of their SQL. */
const structureOf = (db) => ({
  version: db.pragma("user_version", { simple: true }),
  ran: db.prepare("SELECT hash, created_at FROM __drizzle_migrations").all(),
  tables: namesIn(db).map((table) => ({
    ...table,
    columns: db.pragma(`table_xinfo(${table.name})`),
    indexes: db.pragma(`index_list(${table.name})`).map((one) => [one, db.pragma(`index_xinfo(${one.name})`)])
  }))
})
const rowsOf = (db) => namesIn(db).map(({ name }) => [name, db.prepare(`SELECT * FROM ${name}`).all()])
const sqlOf = (db) => db.prepare("SELECT name, sql FROM sqlite_schema ORDER BY name").all()

for (const role of roles) {
  test.each(releasedVersions)(`version %d of ${role.name} is described as it was released`, (version) => {
    expect(structureOf(created(role, version))).toEqual(structureOf(released(role, version)))
  })

  test.each(releasedVersions)(
    `a released ${role.name} of version %d gets the schema of a new one, and keeps its rows`,
    (version) => {
      const db = released(role, version)
      migrate(db, role)
      expect(structureOf(db)).toEqual(structureOf(created(role)))
      const filled = (one) => rowsOf(one).filter(([name, rows]) => name !== "__drizzle_migrations" && rows.length > 0)
      expect(filled(db)).toEqual(filled(released(role, 3)))
    }
  )

  test(`a new ${role.name} and one that went through all migrations have the same SQL`, () => {
    const db = created(role, 1)
    migrate(db, role)
    expect(sqlOf(db)).toEqual(sqlOf(created(role)))
  })
}

test("a file of the newest version is not written", () => {
  const db = created(dataRole)
  const before = db.serialize()
  migrate(db, dataRole)
  expect(db.serialize()).toEqual(before)
})

test("a migration on a full disk fails with SQLite's error and changes nothing", () => {
  const db = released(raftRole, 1)
  const before = [structureOf(db), rowsOf(db)]
  db.pragma(`max_page_count = ${db.pragma("page_count", { simple: true })}`)
  expect(() => migrate(db, raftRole)).toThrow(expect.objectContaining({ code: "SQLITE_FULL" }))
  expect([structureOf(db), rowsOf(db)]).toEqual(before)
})

test("no migration runs on a data.db with rows", () => {
  const db = released(dataRole, 3)
  const before = db.serialize()
  expect(() => migrate(db, dataRole)).toThrow("needs a conversion")
  expect(db.serialize()).toEqual(before)
})

test("a schema with more than the definitions can write is refused", () => {
  const tables = [sqliteTable("counts", { count: integer("count").default(1) })]
  expect(() => migrationsOf("data.db", [() => ({ tables, views: [] })])).toThrow("cannot write")
})

test("each read of rows searches an index and sorts nothing", () => {
  const reads = [
    statements.readBlock(),
    statements.readBlocks(),
    statements.blocksAbove(),
    statements.readEntries(),
    statements.entryHeads()
  ]
  const [dataDb, raftDb] = [dataRole, raftRole].map((role) => created(role))
  for (const text of reads) {
    const explain = (text.includes("raft_entry") ? raftDb : dataDb).prepare(`EXPLAIN QUERY PLAN ${text}`)
    const plan = explain.all(...Array.from(text.matchAll(/\?/g), () => 1)).map(({ detail }) => detail)
    expect(plan.join(), text).toMatch(/SEARCH (blocks|raft_)/)
    expect(plan.join(), text).not.toMatch(/SCAN (blocks|raft_)|TEMP B-TREE/)
    // With a parameter there, SQLite would prepare the statement again at each call.
    expect(text).not.toMatch(/(limit|offset) \?/i)
  }
})
