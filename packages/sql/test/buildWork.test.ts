import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { openSql } from "../../reefkv/src/sql.ts"
import { isoOf } from "../src/timestamps.ts"
import { databases, define, many } from "./setUp.ts"

const start = databases()

test("isoOf equals toISOString", async () => {
  const near = fc.date({ min: new Date(-1e12), max: new Date(1e12), noInvalidDate: true })
  const dates = fc.oneof(fc.date({ noInvalidDate: true }), near)
  await fc.assert(
    fc.property(dates, (date) => isoOf(date.getTime()) === date.toISOString()),
    { numRuns: 3_000 }
  )
})

test("builds convert only a slice of rows in each tick of the event loop, however many tables there are", async () => {
  const { db } = await start()
  let [converted, most, isBuilding] = [0, 0, true]
  const up = (row) => {
    converted++
    return row
  }
  const names = ["a", "b", "c", "d"]
  for (const name of names) await db.in(define(name)).putMany(many(512, "x".repeat(1_000)))
  const tables = names.map((name) => define(name, { migrations: [{ up, down: (row) => row }] }))
  for (const table of tables) await db.upgrade(table)
  converted = 0
  let before = 0
  const onTick = () => {
    most = Math.max(most, converted - before)
    before = converted
    if (isBuilding) setImmediate(onTick)
  }
  onTick()
  await openSql(db, tables).ready()
  isBuilding = false
  expect(converted).toBeGreaterThanOrEqual(4 * 512)
  expect(most / (converted / (4 * 512))).toBeLessThan(100)
})
