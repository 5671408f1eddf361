/** The columns and indexes that `ctl sql` finds in the rows. */
import { Database as Sqlite } from "bun:sqlite"
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type Database, open } from "../../../reefkv/src/index.ts"
import { usualAddress } from "../../src/unusedFlags.ts"
import { outputAt } from "../support/runCtl.ts"
import { events } from "./looseDefinitions.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-ctl-columns-"))
const defined = ["--definition", join(import.meta.dir, "looseDefinitions.ts")]
const sql = (...args: Array<string>) => outputAt(usualAddress, "pipe", "--data", join(folder, "db"), "sql", ...args)
let db: Database

beforeAll(async () => {
  db = await open(join(folder, "db"))
  await db.in(events).putMany(Array.from({ length: 50 }, (_, id) => [["a", id], { tenant: "a", id }]))
})
afterAll(async () => {
  await db.close()
  rmSync(folder, { recursive: true })
})

test("fields that repeat the key have an index", async () => {
  for (const flags of [[], defined])
    expect((await sql(...flags, "explain query plan select * from events where id = 1")).out).toContain(
      "INDEX events_by_id"
    )
})

test("the fields of a compound key share an index", async () => {
  const { out } = await sql("explain query plan select * from events where tenant = 'a' order by id")
  expect(out).toContain("INDEX events_by_tenant_id")
})

test("--out saves the further fields of a loose schema, and reports one that SQL cannot name", async () => {
  await db.in(events).put(["b", 1], { tenant: "b", id: 1, ID: 2, cents: 450, tags: ["x"] })
  expect((await sql(...defined, "select * from events")).out).not.toContain("cents")
  const file = join(folder, "out.sqlite")
  expect((await sql(...defined, "--out", file)).err).toContain('"ID", because SQL cannot tell it from another column')
  using saved = new Sqlite(file)
  expect(saved.query("select id, cents, tags from events where tenant = 'b'").values()).toEqual([[1, 450, '["x"]']])
  expect(saved.query("select type from pragma_table_info('events') where name = 'tags'").values()).toEqual([["TEXT"]])
  await db.in(events).delete(["b", 1])
})
