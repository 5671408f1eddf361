import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import Sqlite from "better-sqlite3"
import { copySnapshot } from "../src/copySnapshot.ts"
import { databases, failureOf, holdNext, items, many, others } from "./setUp.ts"

const start = databases()
const folder = mkdtempSync(join(tmpdir(), "reefkv-sql-"))
afterAll(() => rmSync(folder, { recursive: true }))

test("a copy has one snapshot, outlives its database, and makes an ordinary file", async () => {
  const { db } = await start()
  await db.in(items).putMany(many(600), { ttl: "1d" })
  const [file, progress] = [join(folder, "copy.db"), []]
  const loading = holdNext("load")
  const copying = copySnapshot(db, [{ collection: items, index: ["n"] }, others], {
    file,
    onProgress: (...args) => progress.push(args)
  })
  const { release } = await loading
  await db.in(others).put(1, { n: 1 })
  release()
  const copy = await copying
  await db.close()
  const results = await copy.select(["items", "others"].map((name) => ({ sql: `select count(*) from ${name}` })))
  expect(results.map(({ rows }) => rows[0][0])).toEqual([600, 0])
  expect(progress.at(-1)).toEqual(["items", 600])
  await copy.close()
  expect(readdirSync(folder)).toEqual(["copy.db"])
  const plain = new Sqlite(file)
  expect(plain.prepare("select name from sqlite_schema where sql not null").pluck().all()).toEqual([
    "items",
    "items_by_n",
    "others"
  ])
  plain.close()
})

test("a signal or a missing folder fails the copy", async () => {
  const { db } = await start()
  await db.in(items).put(1, { n: 1 })
  const stop = new AbortController()
  expect(await failureOf(copySnapshot(db, [items], { signal: stop.signal, onProgress: () => stop.abort() }))).toMatch(
    /^closed.*aborted/
  )
  expect(await failureOf(copySnapshot(db, [items], { file: join(folder, "no/copy.db") }))).toMatch(
    /^refused.*does not exist/
  )
})
