/** Each table that a query reads holds the rows that `list` returns at the query's timestamp. */
import { expect, spyOn, test } from "bun:test"
import { makeKv } from "@reefkv/client"
import { makeDatabase } from "@reefkv/database"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { holdingTime, virtualStore } from "../../../tests/product/virtualStore.ts"
import { inProcessTikv } from "../../client/test/tikv/inProcessTikv.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { advanceClock, simulate } from "../../reefkv/src/testing.ts"
import { SqlThread } from "../src/SqlThread.ts"
import { compare, databases, define, failureOf, holdNext, items, many, others, rowsOf } from "./setUp.ts"

const start = databases()

test("rows and their search table follow puts, deletes and expiries", async () => {
  const { builds, db } = await start()
  const sql = openSql(db, [{ collection: items, search: ["t"] }, others])
  const table = db.in(items)
  await table.putMany(many(40, "red"), { ttl: "3h" })
  const writes = [
    (n, t) => table.put(n, { n, t }),
    (n, t) => table.put(n, { n, t }, { ttl: "90m" }),
    (n) => table.delete(n),
    () => advanceClock(db, "1h")
  ]
  const step = fc.tuple(fc.constantFrom(...writes), fc.nat(5), fc.constantFrom("red", "green"))
  for (const steps of await fc.sample(fc.array(step, { maxLength: 4 }), { numRuns: ciOrHunt(15, 50) })) {
    const rows = await compare(db, sql, items)
    const found = await rowsOf(
      sql,
      "select i.* from items_search('red') s left join items i on i.rowid = s.rowid order by 1"
    )
    expect(found).toEqual(rows.filter(([, , t]) => t === "red"))
    for (const [write, n, t] of steps) await write(n, t)
  }
  expect(builds).toEqual(["items first-use"])
})

test("many changes of the same searched rows are applied in order", async () => {
  const { db } = await start()
  const sql = openSql(db, [{ collection: items, search: ["t"] }])
  await sql.ready()
  for (const t of ["red", "green", "red", "blue"]) await db.in(items).putMany(many(5, t))
  await db.in(items).delete(4)
  for (const t of ["blue", "green", "blue", "red"]) await db.in(items).putMany(many(4, t))
  expect(await compare(db, sql, items)).toHaveLength(4)
  expect(await rowsOf(sql, "select rowid from items_search('red')")).toEqual([[0], [1], [2], [3]])
  expect(await rowsOf(sql, "select rowid from items_search('green OR blue')")).toEqual([])
})

test("a key that is not an integer can appear during the build or later", async () => {
  const { builds, db } = await start()
  const sql = openSql(db, [{ collection: items, search: ["t"], index: ["n"] }, others])
  await db.in(others).putMany([...many(520), [Infinity, { n: 1 }]])
  await db.in(items).put(-7, { n: 1, t: "red" }, { ttl: "1h" })
  expect(await compare(db, sql, items, others)).toHaveLength(522)
  const search = "select _key from items_search('red') s left join items i on i.rowid = s.rowid order by 1"
  await db.in(items).put(1.5, { n: 2, t: "red" })
  expect(await rowsOf(sql, search)).toEqual([[-7], [1.5]])
  advanceClock(db, "2h")
  expect(await rowsOf(sql, search)).toEqual([[1.5]])
  expect(await rowsOf(sql, "select n from items indexed by items_by_n")).toEqual([[2]])
  expect(builds).toHaveLength(2)
})

const transferBesideQueries = async (db, pause) => {
  for (const one of [items, others]) await db.in(one).put(0, { n: 0 })
  const sql = openSql(db, [items, others])
  let moved = 0
  let isWriting = true
  const write = async () => {
    for (; isWriting; moved++) {
      await db.transaction((tx) => Promise.all([items, others].map((one) => tx.in(one).put(0, { n: moved + 1 }))))
      await pause()
    }
  }
  const read = async (tables) => {
    for (let i = 0; i < 10; i++) {
      const before = moved
      for (const [, n] of await compare(db, sql, ...tables)) expect(n).toBeGreaterThanOrEqual(before)
    }
  }
  const writing = write()
  await Promise.all([[items, others], [items, others], [items], [others]].map(read)).finally(() => {
    isWriting = false
  })
  await writing
}

test("beside steady writes, queries see whole transactions and all earlier commits", async () => {
  await transferBesideQueries((await start()).db, () => new Promise(setImmediate))
})

test("the same holds on TiKV, which gets no request that it does not know", async () => {
  await using time = await virtualStore()
  const { clock } = time
  const setTimer = (ms, ring) => {
    const stop = new AbortController()
    void clock.pause(ms, stop.signal).then(() => stop.signal.aborted || ring())
    return () => stop.abort()
  }
  const { enqueue } = SqlThread.prototype
  spyOn(SqlThread.prototype, "enqueue").mockImplementation(function (...args) {
    return enqueue.apply(this, args).finally(holdingTime(() => {}))
  })
  const { clients, front } = await time.run(inProcessTikv({}, setTimer))
  const store = makeKv(clients, async () => {})
  await using db = makeDatabase(store, { clock, leaseMs: 60_000, onEvent: () => {} })
  await transferBesideQueries(db, () => clock.pause(500))
  front.assertNothingForbidden()
})

test("simulate is refused by name", async () => {
  const failure = await failureOf(
    // Fixed seed: the refusal does not depend on it.
    simulate({ seed: 1, processes: { report: (db) => openSql(db, [items])`select 1` }, check: () => {} })
  )
  expect(failure).toContain("SQL cannot be used in simulate")
})

test("a backlog of changes is applied without a query", async () => {
  const { db } = await start()
  const sql = openSql(db, [items])
  await sql.ready()
  const applying = holdNext("apply")
  await db.in(items).putMany(many(30, "x".repeat(50_000)))
  ;(await applying).release()
  expect(await compare(db, sql, items)).toHaveLength(30)
})

test("a collection that is created with other keys after the build fails as its list does", async () => {
  const { db } = await start()
  const sql = openSql(db, [items])
  await sql.ready()
  await db.in(define("items", { key: [String] })).put("a", { n: 1 })
  expect(await failureOf(sql`select * from items`)).toStartWith("other-shape")
})

test.each([
  ["select name from sqlite_schema where name = ?", "others"],
  ["select name from pragma_table_info(?) limit 1", "_key"],
  ["select tbl from sqlite_stat1 where tbl = ?", "others"]
])("%s does not depend on which tables earlier queries have built", async (text, expected) => {
  const { db } = await start()
  await db.in(others).put(1, { n: 1 })
  const { results } = await openSql(db, [items, others]).batch([{ sql: text, params: ["others"] }])
  expect(results[0].rows).toEqual([[expected]])
})
