/** `ctl sql` on a directory that a program has open. */
import { Database as Sqlite } from "bun:sqlite"
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, type Database, open, queue, unchecked } from "../../../reefkv/src/index.ts"
import { splitLine } from "../../src/prompt/splitLine.ts"
import { usualAddress } from "../../src/unusedFlags.ts"
import { outputAt, runAt } from "../support/runCtl.ts"
import { hooks } from "./definitions.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-ctl-sql-"))
const command = ["--data", join(folder, "db"), "sql"]
const defined = ["--definition", join(import.meta.dir, "definitions.ts")]
const sql = async (...args: Array<string>) => [await runAt(usualAddress, ...command, ...args)].flat().join("\n")
const csv = (...args: Array<string>) => sql("--format", "csv", ...args)
const named = (name: string) => collection(name, { key: [Number], value: unchecked(), index: ["userId"] })
const stored = {
  'a "b"': [{ "=\u001b[2J": "=1\n\u009b", big: 2n ** 63n - 1n, bytes: Uint8Array.of(255) }],
  cased: [{ id: 1, ID: 2 }],
  mixed: [{ v: "007", constructor: "x" }, { v: 7 }],
  orders: [
    { userId: 1, cents: 250 },
    { userId: 1, cents: 5 },
    { userId: 2, cents: 70, tags: ["gift"] }
  ],
  texts: ["plain"],
  users: [{ name: "Ada" }, { name: "Bo" }]
}
let db: Database

beforeAll(async () => {
  db = await open(join(folder, "db"))
  for (const [name, rows] of Object.entries(stored))
    await db.in(named(name)).putMany(rows.map((row, i) => [[i + 1], row]))
  await db.in(queue("mails", { value: unchecked() })).send("hello")
})
afterEach(() => {
  hooks.onMigration = undefined
  hooks.onTransform = undefined
})
afterAll(async () => {
  await db.close()
  rmSync(folder, { recursive: true })
})

test("a join needs no definitions, and copies only its tables", async () => {
  const query = `select name, sum(cents) / 2 as half, max(tags ->> 0) as tag -- it's not mixed
    from ORDERS join [users] u on u._key = userId where name != 'texts' group by name;`
  expect(await outputAt(usualAddress, "pipe", ...command, query)).toEqual({
    out: "name  half  tag\nAda    127  NULL\nBo      35  gift",
    err: "note: orders: read as stored, without defaults and migrations. --definition applies them"
  })
})

test("rows with the same fields and no migration get no note, unless the query misses a column", async () => {
  expect(await outputAt(usualAddress, "pipe", ...command, "select name from users")).toEqual({
    out: "name\nAda\nBo",
    err: ""
  })
  expect(await sql("select role from users")).toMatch(/no such column: role.*users: read as stored.*--definition/)
})

test("a collection with recorded steps is read as stored without its definition", async () => {
  const path = join(folder, "upgraded")
  await using own = await open(path)
  const renamed = collection("users", {
    key: [Number],
    value: unchecked(),
    migrations: [{ rename: { mail: "email" } }]
  })
  await own.in(named("users")).put(1, { mail: "ada" })
  await own.upgrade(renamed)
  await own.in(renamed).put(2, { email: "bo" })
  const all = () => outputAt(usualAddress, "pipe", "--data", path, "sql", "--format", "csv", "select * from users")
  expect((await all()).out).toBe("_key,mail,email\n1,ada,\n2,,bo")
  await own.in(renamed).delete(2)
  expect(await all()).toEqual({ out: "_key,mail\n1,ada", err: expect.stringContaining("users: read as stored") })
})

test("names and cells stay text, and large integers keep their digits", async () => {
  const onTerminal = async (...flags: Array<string>) =>
    (await outputAt(usualAddress, "terminal", ...command, ...flags, 'select * from "a ""b"""')).out
  expect((await onTerminal()).split(/\s+/).join(" ")).toBe(
    String.raw`_key =\x1b[2J big bytes 1 =1\n\xc2\x9b 9223372036854775807 0xFF`
  )
  expect(await onTerminal("--json")).toBe(
    '{"_key":1,"=\\u001b[2J":"=1\\n\\u009b","big":"9223372036854775807","bytes":"0xFF"}'
  )
  expect(await csv('select * from `a "b"`')).toBe(
    `_key,'=\u001b[2J,big,bytes\n1,"'=1\n\u009b",9223372036854775807,/w==`
  )
})

test("irregular rows lose no value", async () => {
  expect(await csv("select v, constructor, t.value, c.value ->> 'ID' as id from mixed, texts t, cased c")).toBe(
    "v,constructor,value,id\n007,x,plain,2\n7,,plain,2"
  )
})

test("SQLite's schema table lists all collections", async () => {
  expect(await csv("select count(*) as n from sqlite_schema where type = 'table' and name not like 'sqlite%'")).toBe(
    "n\n6"
  )
})

test("--definition applies defaults and migrations", async () => {
  const query = "select title, role, (select count(text) from unwritten) as n from users"
  expect(await csv(...defined, query)).toBe("title,role,n\nADA,guest,0\nBO,guest,0")
})

test("columns and rows come from one snapshot", async () => {
  hooks.onTransform = () => db.in(named("texts")).put([2], "late")
  expect(await csv(...defined, "select count(*) as n from orders, texts")).toBe("n\n3")
  expect(await db.in(named("texts")).get([2])).toBe("late")
  await db.in(named("texts")).delete([2])
})

test.each([
  [["select * from user"], /no such table: user\. The tables are: a "b", cased, mixed, orders, texts, users$/],
  [["select nam from users"], /no such column: nam.*_key, name/],
  [["select * from mails"], "mails is a queue"],
  [["delete from users"], "SELECT"],
  [["--json", "select 1 as a, 2 as a"], "two columns named a"],
  [[], "give a query"],
  [["--collection", "users", "select 1"], "--collection needs --out"],
  [["--out", join(folder, "x"), "select 1"], "a query cannot be used with --out"],
  [["--out", join(folder, "x"), "--collection", "user"], "no such table: user"]
])("%j is refused", async (args, message) => {
  expect(await sql(...args)).toMatch(message)
})

test("--out saves an ordinary SQLite file with a table for each collection", async () => {
  const file = join(mkdtempSync(join(folder, "out")), "all.sqlite")
  expect(await sql("--out", file)).toBe(`10 rows of 6 collections written to ${file}`)
  expect(readdirSync(join(file, ".."))).toEqual(["all.sqlite"])
  using saved = new Sqlite(file, { readonly: true })
  const tables = saved.query("select name from sqlite_schema where type = 'table' and name not like 'sqlite%'")
  expect(tables.values().flat()).toEqual(Object.keys(stored))
  expect(saved.query("explain query plan select * from orders where userId = 1").get().detail).toContain("USING INDEX")
  expect(saved.query("select sum(cents) from orders").values()).toEqual([[325]])
})

test("--out leaves nothing after a failure, and never replaces a file", async () => {
  const out = mkdtempSync(join(folder, "out"))
  const file = join(out, "orders.sqlite")
  const save = () => sql(...defined, "--collection", "orders", "--out", file)
  let reads = 0
  hooks.onMigration = () => {
    // The first pass finds the columns.
    if (++reads > stored.orders.length) throw new Error("a bad row")
  }
  expect(await save()).toContain("a bad row")
  expect(readdirSync(out)).toEqual([])
  hooks.onMigration = () => writeFileSync(file, "created meanwhile")
  expect(await save()).toContain(`${file} exists`)
  expect([readdirSync(out), readFileSync(file, "utf8")]).toEqual([["orders.sqlite"], "created meanwhile"])
  writeFileSync(join(out, "old-wal"), "")
  expect(await sql("--out", join(out, "old"))).toContain("old-wal exists")
})

test.each([
  [`sql select "a  b", 'it''s' -- it's`, ["sql", `select "a  b", 'it''s' -- it's`]],
  [`sql "select 'a'" --json`, ["sql", "select 'a'", "--json"]],
  ["sql --json select 'a'", ["sql", "--json", "select 'a'"]],
  ["--data 'a b' sql --format=csv select 'a'", ["--data", "a b", "sql", "--format=csv", "select 'a'"]],
  ["sql --out a.sqlite ", ["sql", "--out", "a.sqlite"]],
  ["--data sql put sql 'a b'", ["--data", "sql", "put", "sql", "a b"]]
])("the prompt splits %s", (line, words) => {
  expect(splitLine(line)).toEqual(words)
})
