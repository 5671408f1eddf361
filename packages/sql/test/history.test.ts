import { expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { interruptFeeds } from "../../../tests/product/interruptFeeds.ts"
import { Watcher } from "../../client/src/watch/Watcher.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { RowChecks } from "../../storage/src/region/RowChecks.ts"
import { compare, databases, holdNext, items } from "./setUp.ts"

const start = databases()

test.each([
  ["kept", []],
  ["lost", ["items store-lost"]],
  ["unknown", ["items store-lost"]]
])("a copy whose history is %s has the rebuilds %j", async (verdict, rebuilds) => {
  const { builds, db } = await start()
  const interrupt = interruptFeeds()
  const sql = openSql(db, [items])
  await db.in(items).put(1, { n: 1 })
  await sql.ready()
  interrupt(verdict)
  await db.in(items).put(2, { n: 2 })
  expect(await compare(db, sql, items)).toHaveLength(2)
  expect(builds.slice(1)).toEqual(rebuilds)
})

test("a store checks the digests of the versions for a copy that resumes", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-resume-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) }
  await using db = (await start({ directory })).db
  const interrupt = interruptFeeds()
  const sql = openSql(db, [items])
  await db.in(items).put(1, { n: 1 })
  await sql.ready()
  await db.in(items).put(2, { n: 2 })
  const verify = spyOn(RowChecks.prototype, "verify")
  interrupt("kept")
  await sql.ready()
  expect(verify.mock.calls.flatMap(([, reads]) => reads.map(({ cf }) => cf))).toEqual(["lock", "write"])
})

test("a copy is rebuilt after an interruption of its build, even if the history was kept", async () => {
  const { builds, db } = await start()
  const interrupt = interruptFeeds()
  await db.in(items).put(1, { n: 1 })
  const loading = holdNext("load")
  const ready = openSql(db, [items]).ready()
  const { release } = await loading
  interrupt("kept")
  release()
  await ready
  expect(builds).toEqual(["items first-use", "items store-lost"])
})

test("a copy is rebuilt if the client cancels its stream, and the store is still in the same term", async () => {
  const { builds, db } = await start()
  const { mock } = spyOn(Watcher.prototype, "streamTo")
  const sql = openSql(db, [items])
  await sql.ready()
  for (const watcher of new Set(mock.contexts))
    for (const stream of [...watcher.streams.values()]) watcher.cancel(stream)
  await db.in(items).put(1, { n: 1 })
  expect(await compare(db, sql, items)).toHaveLength(1)
  expect(builds).toEqual(["items first-use", "items store-lost"])
})
