/** A kept file is never believed: whatever it holds, queries and searches return the rows of `list`. */
import { afterAll, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Worker } from "node:worker_threads"
import { hostOf } from "@reefkv/database"
import Sqlite from "better-sqlite3"
import { z } from "zod"
import { huntTest, sampleOf } from "../../../scripts/sample.ts"
import { collection, unchecked } from "../../reefkv/src/index.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { advanceClock } from "../../reefkv/src/testing.ts"
import { Calls } from "../src/Calls.ts"
import { layoutOf } from "../src/layout.ts"
import { SqlThread } from "../src/SqlThread.ts"
import { compareSearch, databases, define, failureOf, holdNext, items, others, rowsOf, worded } from "./setUp.ts"

const start = databases()
const root = fs.mkdtempSync(join(tmpdir(), "reefkv-kept-"))
afterAll(() => fs.rmSync(root, { recursive: true }))
const newDirectory = () => join(fs.mkdtempSync(join(root, "case-")), "sql")
const searched = (definition = items, more = {}) => [{ collection: definition, search: ["t"], index: ["n"], ...more }]
const copiesIn = (directory) =>
  fs
    .readdirSync(directory)
    .flatMap((name) => (name.endsWith(".sqlite") ? join(directory, name) : []))
    .sort()

/** Opens a copy, checks it and closes it. */
const check = async (db, directory, definition = items, more = {}) => {
  await using sql = openSql(db, searched(definition, more), { directory })
  await compareSearch(db, sql, definition)
}

const usualRows = [...worded(200), [900, { n: 900, t: "red top-secret" }]]
let template: string | undefined

/** Returns a database with rows, and a directory with a closed copy of such rows. It is built once, to save threads. */
const startKept = async () => {
  const [{ builds, db }, directory] = [await start(), newDirectory()]
  await db.in(items).putMany(usualRows)
  if (template === undefined) {
    template = newDirectory()
    await check(db, template)
    builds.length = 0
  }
  fs.mkdirSync(directory, { mode: 0o700 })
  fs.cpSync(template, directory, { recursive: true })
  return { builds, db, directory, path: copiesIn(directory)[0] }
}

test("a restart writes only what has changed, in private files that lose the deleted rows", async () => {
  const { db, directory, path } = await startKept()
  expect(fs.readFileSync(path).includes("top-secret")).toBe(true)
  await db.in(items).deleteMany([0, 150, 900])
  await db.in(items).putMany([...worded(3, 1).map(([n, row]) => [n + 7, row]), [-5, { n: 1, t: "green" }]])
  const sql = openSql(db, searched(), { directory })
  await compareSearch(db, sql, items)
  expect((await rowsOf(sql, "select total_changes()"))[0][0]).toBeLessThan(100)
  const modes = ["", ...fs.readdirSync(directory)].map((name) => fs.statSync(join(directory, name)).mode & 0o777)
  expect(modes).toEqual([0o700, 0o600, 0o600, 0o600])
  await sql.close()
  expect(fs.readFileSync(path).includes("top-secret")).toBe(false)
})

const otherRows = [
  ["a few other rows", worded(90, 1)],
  ["mostly other rows", worded(2_500, 1)],
  ["as many rows under other keys", worded(100).map(([n, row]) => [n * 2 ** 40, row])],
  ["keys that are no integers", [...worded(700, 2), [700.5, { n: 0, t: "red" }]]],
  ["no rows", []]
]

test.each(sampleOf(otherRows, ([name]) => /no integers/.test(name)))(
  "the file of another database, or of a later state, with %s",
  async (_, rows) => {
    const { db, directory } = await startKept()
    const { db: other } = await start()
    await other.in(items).putMany(rows)
    for (const one of [other, db]) await check(one, directory)
  }
)

test("a changed default or migration changes the cells, although the stored rows are the same", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  await db.in(define("items", { value: z.object({ n: z.int() }) })).put(1, { n: 1 })
  const withDefault = (t, more = {}) =>
    define("items", { value: z.object({ n: z.int(), t: z.string().default(t) }), ...more })
  for (const t of ["red", "green"]) await check(db, directory, withDefault(t))
  const migrated = withDefault("green", { migrations: [{ up: (row) => ({ ...row, t: "blue" }), down: (row) => row }] })
  await db.upgrade(migrated)
  await check(db, directory, migrated)
})

test("rows expire while the file is closed and afterwards, by their latest TTL", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  for (const [n, row] of worded(4)) await db.in(items).put(n, row, { ttl: n === 0 ? "1m" : "3m" })
  await check(db, directory)
  await db.in(items).put(...worded(4)[1], { ttl: "1h" })
  await db.in(items).delete(2)
  await db.in(items).put(...worded(4)[2])
  advanceClock(db, "2m")
  await using sql = openSql(db, searched(), { directory })
  expect(await compareSearch(db, sql, items)).toHaveLength(3)
  advanceClock(db, "2m")
  expect(await compareSearch(db, sql, items)).toHaveLength(2)
})

huntTest("cells that SQL calls equal are still told apart, with any key and any column names", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  const loose = collection("loose", { key: [String, BigInt], value: unchecked() })
  const named = collection("named", { key: [Number], value: unchecked() })
  const bare = collection("bare", { key: [String], keyFields: ["rowid"], value: z.object({ rowid: z.string() }) })
  const tables = [loose, bare, { collection: named, columns: { rowid: "any", _rowid_: "any", oid: "any" } }]
  for (const [i, value] of [2 ** 60, 2n ** 60n, 7, "7", Uint8Array.of(55), null, "a", "A"].entries()) {
    for (const one of [named, bare]) await db.in(one).clear()
    await db.in(loose).put(["a", 2n ** 70n], value)
    await db.in(named).put(i / 2, { oid: value })
    await db.in(bare).put(`k${i}`, { rowid: `k${i}` })
    await using sql = openSql(db, tables, { directory })
    const rows = await rowsOf(sql, "select value, named.oid, bare.rowid from loose, named, bare")
    expect(rows).toEqual([[value, value, `k${i}`]])
  }
})

test("a search index is built only for a search, and a copy that never searches keeps it right", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  const { mock } = spyOn(Worker.prototype, "postMessage")
  for (const shift of [0, 1]) {
    await db.in(items).putMany(worded(50 + shift, shift))
    mock.calls.length = 0
    await using sql = openSql(db, searched(), { directory })
    await sql`select * from items`
    await db.in(items).delete(shift)
    await sql`select * from items`
    expect(mock.calls.map(([[method]]) => method)).not.toContain("extendSearch")
    await sql.close()
    await check(db, directory)
  }
})

test("queries and changes go between the steps of a search index, and the next copy completes it", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  await db.in(items).putMany(worded(7_000))
  const sql = openSql(db, searched(), { directory })
  let holding = holdNext("extendSearch")
  const ready = failureOf(sql.ready())
  const first = await holding
  // The held step ends with row 2,048.
  await db.in(items).deleteMany([5, 2_048, 6_999])
  await db.in(items).putMany([-1, 6, 6_500, 7_500].map((n) => [n, { n, t: "blue red" }]))
  const report = rowsOf(sql, "select count(*) from items")
  // The query waits for a timestamp and for its feed, and then queues its changes behind the held step.
  const { enqueue } = SqlThread.prototype
  await new Promise((resolve) =>
    spyOn(SqlThread.prototype, "enqueue").mockImplementationOnce(function (...args) {
      resolve()
      return enqueue.apply(this, args)
    })
  )
  holding = holdNext("select")
  first.release()
  const select = await holding
  holding = holdNext("extendSearch")
  select.release()
  expect(await report).toEqual([[6_999]])
  await holding
  await sql.close()
  expect(await ready).toStartWith("closed")

  const file = new Sqlite(copiesIn(directory)[0])
  expect(file.prepare("select count(*) from items_search_docsize").pluck().get()).toBeWithin(2_000, 6_400)
  file.close()
  await db.in(items).deleteMany([7, 6_501])
  await db.in(items).putMany([8, 6_502].map((n) => [n, { n, t: "green blue" }]))
  await check(db, directory)
})

test("after a lost store, the table is compared instead of being built", async () => {
  const { builds, db } = await start()
  await db.in(items).putMany(worded(500))
  const { store } = hostOf(db)
  const older = store.snapshot()
  await older.timestamp()
  const sql = openSql(db, searched())
  await sql.ready()
  const [[before]] = await rowsOf(sql, "select total_changes()")
  spyOn(store, "snapshot").mockReturnValueOnce(older)
  await compareSearch(db, sql, items)
  expect(builds).toEqual(["items first-use", "items store-lost"])
  expect((await rowsOf(sql, "select total_changes()"))[0][0] - before).toBeLessThan(20)
})

test("the thread itself refuses a table that it has not compared, and an incomplete search index", async () => {
  const { path } = await startKept()
  const clock = { nowMs: () => 0, pause: () => new Promise(() => {}) }
  const calls = new Calls(clock)
  const options = { layouts: [layoutOf(searched()[0]).layout], followsChanges: true, keptPath: path }
  const thread = new SqlThread(options, { clock, onBlocked: calls.failAll })
  const froms = ["main.items", "items where n = 1", "items_search('red')", "items_search_data", '"items expiries"']
  const refusals = async () => {
    const select = (from) => calls.run((call) => thread.select([{ sql: `select ? from ${from}`, params: [1] }], call))
    const outcomes = await Promise.all(froms.map((from) => failureOf(select(from))))
    return outcomes.map((one) => one !== "no error" && (/not up to date/.test(one) || one))
  }
  expect(await refusals()).toEqual([true, true, true, true, true])
  for (const step of ["create", "finish"]) await thread.write(step, "items")
  expect(await refusals()).toEqual([false, false, true, true, false])
  await thread.write("extendSearch", "items")
  expect(await refusals()).toEqual([false, false, false, false, false])
  await thread.write("retire", "items")
  expect(await refusals()).toEqual([true, true, true, true, true])
  await thread.close(new Error("closed"))
})

const inFile = (text) => (path) => void new Sqlite(path).unsafeMode().exec(text).close()
const overwrite = (table) => (path) => {
  const file = new Sqlite(path)
  const page = file.prepare("select max(pageno) from dbstat where name = ?").pluck().get(table)
  file.close()
  fs.writeFileSync(path, fs.readFileSync(path).fill(0xff, (page - 1) * 4_096, page * 4_096))
}

const damages = [
  ["is truncated", (path) => fs.truncateSync(path, 10_000)],
  ["has no header", (path) => fs.writeFileSync(path, fs.readFileSync(path).fill(7, 0, 100))],
  ["has a damaged page of rows", overwrite("items")],
  ["has a damaged search index", overwrite("items_search_idx")],
  ["lacks a column", inFile("drop index items_by_n; alter table items drop column n")],
  ["is from another SQLite", inFile("pragma user_version = 1")]
]

test.each(sampleOf(damages, ([name]) => /search/.test(name)))(
  "a file that %s is replaced, and no query fails",
  async (_, damage) => {
    const { builds, db, directory, path } = await startKept()
    damage(path)
    await check(db, directory)
    expect(builds).toEqual(["items first-use", "items copy-failed"])
    expect(copiesIn(directory)).toEqual([path])
  }
)

test("copies that are open together have their own files, and only unused files of other layouts are deleted", async () => {
  const { db, directory, path } = await startKept()
  const [first, second] = [1, 2].map(() => openSql(db, searched(), { directory }))
  await using reports = openSql(db, [others], { directory })
  await reports.ready()
  for (const sql of [first, second]) await compareSearch(db, sql, items)
  expect(copiesIn(directory)).toHaveLength(3)
  expect(copiesIn(directory)).toEqual(expect.arrayContaining([path, path.replace("-1.", "-2.")]))
  for (const sql of [first, second]) await sql.close()

  for (const more of sampleOf(
    [{ tokenize: "porter" }, { index: [] }, { columns: { n: "number" } }],
    (_, i) => i === 0
  )) {
    await check(db, directory, items, more)
    expect(copiesIn(directory)).toHaveLength(2)
    expect(fs.readdirSync(directory).filter((name) => name.endsWith(".lock"))).toHaveLength(2)
  }
  expect(copiesIn(directory)).not.toContain(path)
})

test("files that are not ours are neither used nor deleted, even under our names", async () => {
  const { db, directory, path } = await startKept()
  fs.rmSync(path.replace(/sqlite$/, "lock"))
  const foreign = [path, join(directory, "app.sqlite"), join(directory, `reefkv-sql-${"0".repeat(16)}-1.sqlite`)]
  for (const one of foreign) fs.writeFileSync(one, "mine")
  fs.writeFileSync(path.replace("-1.sqlite", "-2.lock"), "")
  fs.symlinkSync(foreign[1], path.replace("-1.", "-2."))
  await check(db, directory)
  await check(db, directory, items, { index: [] })
  for (const one of [...foreign, path.replace("-1.", "-2.")]) expect(fs.readFileSync(one, "utf8")).toBe("mine")
})

test("a bad directory fails the queries with a clear error, until it is corrected", async () => {
  const [{ db }, directory] = [await start(), newDirectory()]
  for (const bad of ["", 7, null, "a\0"])
    expect(() => openSql(db, [items], { directory: bad })).toThrow("directory must be a path")
  const sql = openSql(db, searched(), { directory })
  fs.writeFileSync(directory, "mine")
  expect(await failureOf(sql.ready())).toBe(`refused: sql: cannot keep the copy in ${directory}: it is not a directory`)
  const below = openSql(db, [items], { directory: join(directory, "below") })
  expect(await failureOf(below.ready())).toMatch(/^refused.*cannot keep the copy in .*not a directory/)
  fs.rmSync(directory)
  fs.mkdirSync(directory)
  for (const mode of [0o770, 0o1707]) {
    fs.chmodSync(directory, mode)
    expect(await failureOf(sql`select 1`)).toMatch(/^refused.*other users can write to it/)
  }
  expect(fs.readdirSync(directory)).toEqual([])
  fs.chmodSync(directory, 0o755)
  await compareSearch(db, sql, items)
})
