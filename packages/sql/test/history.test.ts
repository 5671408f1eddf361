import { expect, test } from "bun:test"
import { openSql } from "../../reefkv/src/sql.ts"
import { interruptFeeds } from "../../reefkv/test/interruptFeeds.ts"
import { compare, databases, items } from "./setUp.ts"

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
