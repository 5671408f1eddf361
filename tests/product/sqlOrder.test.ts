/** SQL compares and sorts as JavaScript does, also for the values whose cells SQLite would take as text. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { asc, desc, gte, lt, max } from "drizzle-orm"
import * as fc from "fast-check"
import { z } from "zod"
import { drizzleOf, tablesOf } from "../../packages/reefkv/src/drizzle.ts"
import { collection, type Database, open } from "../../packages/reefkv/src/index.ts"
import { openSql, type Sql } from "../../packages/reefkv/src/sql.ts"
import { cellOf } from "../../packages/sql/src/cells.ts"
import { bigintOfKey, dateOfKey, keyOfBigint, keyOfDate } from "../../packages/sql/src/orderKeys.ts"
import { define, failureOf, patient } from "../../packages/sql/test/setUp.ts"

const years = [-271_820, -10_000, -2, -1, 0, 2027, 9999, 10_000, 99_999, 275_760]
/** The values in ascending order. The key of a row is the position of its value. */
const ascending = {
  amounts: [-(10n ** 21n), -(9n * 10n ** 20n), -(2n ** 63n) - 1n, -5n, 0n, 2n ** 63n - 1n, 2n ** 63n].concat(
    [20n, 90n, 100n].map((tokens) => tokens * 10n ** 18n + 1n)
  ),
  times: years.map((year) => new Date(new Date(0).setUTCFullYear(year)))
}
const amounts = define("amounts", { value: z.object({ v: z.bigint(), n: z.int() }) })
const times = define("times", { value: z.object({ v: z.date(), n: z.int() }) })
const plain = define("plain", { value: z.object({ at: z.date(), cents: z.bigint(), iso: z.string() }) })
const wide = collection("wide", { key: [BigInt], value: z.object({ n: z.int() }) })
const spelled = {
  day: z.string(),
  clock: z.string(),
  zoned: z.string(),
  loose: z.any(),
  line: z.object({ day: z.string() })
}
const foreign = { ms: z.number(), seconds: z.int(), big: z.bigint(), us: z.string(), untyped: z.any() }
const orders = define("orders", { value: z.object({ ...spelled, ...foreign, at: z.date(), id: z.string() }) })
const days = ["2027-02-28", "2027-03-01", "2027-03-02"]
const march = new Date(days[1])

let db: Database
let sql: Sql
beforeAll(async () => {
  db = await open(patient)
  for (const table of [amounts, times]) await db.in(table).putMany(ascending[table.name].map((v, n) => [n, { v, n }]))
  await db.in(wide).putMany(ascending.amounts.map((key, n) => [key, { n }]))
  await db
    .in(plain)
    .putMany(days.map((day, n) => [n, { at: new Date(day), cents: BigInt(n), iso: `${day}T00:00:00.000Z` }]))
  for (const [n, day] of days.entries()) {
    const ms = Date.parse(day)
    const texts = { day, clock: `${day} 00:00:00`, zoned: `${day}T02:00:00+02:00`, loose: day, line: { day } }
    const numbers = {
      ms,
      seconds: ms / 1000,
      big: BigInt(ms),
      untyped: ms,
      us: `${day.slice(5).replace("-", "/")}/2027`
    }
    await db.in(orders).put(n, { ...texts, ...numbers, at: new Date(ms), id: `${new Date(ms).toISOString()}#${n}` })
  }
  sql = openSql(db, [amounts, times, wide, orders, { collection: plain, index: ["at", "cents", "iso"] }])
})
afterAll(() => db.close())

/** Runs the text as a template, with a parameter for each #, and returns the last column. */
const run = async (text, ...params) => (await sql(text.split("#"), ...params)).map((row) => Object.values(row).at(-1))
const operators = { "<": (a, b) => a < b, "<=": (a, b) => a <= b, ">": (a, b) => a > b, ">=": (a, b) => a >= b }
const positions = [...years.keys()]

test("order keys sort like their values, and give them back", async () => {
  const signOf = (a, b) => (a < b ? -1 : Number(a > b))
  const bigint = fc.oneof(fc.bigInt(), fc.bigInt({ min: -11n, max: 11n }))
  const float = fc.oneof(fc.double({ noNaN: true }), fc.double({ min: -11, max: 11, noNaN: true }))
  await fc.assert(
    fc.property(bigint, fc.oneof(bigint, float), (a, b) => {
      expect(signOf(keyOfBigint(cellOf(a)), keyOfBigint(cellOf(b)))).toBe(signOf(a, b))
      expect(bigintOfKey(keyOfBigint(cellOf(a)))).toBe(cellOf(a))
    })
  )
  const date = fc.date({ noInvalidDate: true })
  await fc.assert(
    fc.property(date, date, (a, b) => {
      expect(signOf(keyOfDate(cellOf(a)), keyOfDate(cellOf(b)))).toBe(signOf(a, b))
      expect(dateOfKey(keyOfDate(cellOf(a)))).toBe(cellOf(a))
    })
  )
})

describe.each(["amounts", "times"])("%s", (table) => {
  const values = ascending[table]
  const cells = values.map((value) => (value === -5n || value === 0n ? Number(value) : cellOf(value)))
  const inTable = (text, ...params) => run(text.replaceAll("$", table), ...params)

  test("a bound selects the right rows, as a parameter and as a literal", async () => {
    for (const [operator, holds] of Object.entries({ ...operators, "=": (a, b) => a === b })) {
      for (const at of [0, 2, 4, 7, 9]) {
        const expected = positions.filter((n) => holds(n, at))
        const literal = table === "times" ? `'${cells[at]}'` : cells[at]
        expect(await inTable(`select n from $ where v ${operator} # order by n`, values[at])).toEqual(expected)
        expect(await inTable(`select n from $ where v ${operator} ${literal} order by n`)).toEqual(expected)
      }
    }
  })

  test.each([
    ["select n from $ order by v", positions],
    ["select n from $ order by v desc nulls last limit 2", [9, 8]],
    ["select n from $ t order by t.v collate binary, n", positions],
    ["select v, n from $ order by 1", positions],
    ["select * from $ order by 2", positions],
    ["select v as w, n from $ order by w", positions],
    ["select v as _key, n from $ order by _key desc limit 1", [9]],
    ["select a.v, a.n from $ a join $ b using (n) order by v", positions],
    ["select distinct v from $ order by v", cells],
    ["select n from (select coalesce(v, 0) as w, n from $) order by w", positions],
    ["with x(w, n) as (select v, n from $) select n from x order by w", positions],
    ["select max(v) as v from $ group by n order by v", cells],
    ["select min(v) from $ group by n order by 1", cells],
    ["select v from $ where n < 5 union select v from $ order by v limit 20", cells],
    ["select n, v from $ where n < 5 union all select n, max(v) from $ where n > 4 group by v order by 2, n", cells],
    ["select min(v) from $", [cells[0]]],
    ["select max(distinct v) filter (where n < 9) from $", [cells[8]]],
    ["select max(v), n from $", [9]],
    ["select max(v) over (order by n) from $", cells],
    ["select rank() over (order by v) - 1 from $ order by n", positions],
    ["select group_concat(n order by v) from $", [positions.join()]],
    ["select max(a.v, b.v) from $ a, $ b where a.n = 7 and b.n in (1, 9) order by b.n", [cells[7], cells[9]]],
    ["select n from $ where v = (select max(v) from $)", [9]],
    ["select n from $ where v > (select min(v) from $ where n > 7)", [9]],
    ["select count(*) from $ a join $ b on a.v < b.v and a.n < b.n", [45]],
    ["select n from $ group by n having max(v) >= (select v from $ where n = 8)", [8, 9]]
  ])("%s", async (text, expected) => {
    expect(await inTable(text)).toEqual(expected)
  })

  test("between and row values have the right rows, and a result column keeps its name", async () => {
    expect(await inTable("select n from $ where v between # and # order by n", values[1], values[8])).toEqual(
      positions.slice(1, 9)
    )
    expect(await inTable("select n from $ where (v, n) > (#, #) order by v", values[7], 7)).toEqual([8, 9])
    expect(await sql([`select max(v) from ${table}`])).toEqual([{ "max(v)": cells[9] }])
  })

  test.each([
    "select count(*) over (order by v range 5 preceding) from $",
    "select coalesce(v, #) as v from $ order by v",
    "select n from $ where (v, n) > (select v, n from $ where n = #)"
  ])("%s is refused, but not for ordinary values", async (text) => {
    const params = text.includes("#") ? [1] : []
    expect(await failureOf(inTable(text, ...params))).toMatch(/^invalid-argument.*cannot be sorted here/)
    const ordinary = `(select ${table === "times" ? "at" : "cents"} as v, _key as n from plain)`
    expect(await failureOf(run(text.replaceAll("$", ordinary), ...params))).toBe("no error")
  })

  test("Drizzle gets the same order", async () => {
    const [t, reader] = [tablesOf({ amounts, times })[table], drizzleOf(sql)]
    const selected = await reader.select({ v: t.v }).from(t).where(gte(t.v, values[1])).orderBy(desc(t.v))
    expect(selected.map(({ v }) => v)).toEqual(values.slice(1).reverse())
    expect(await reader.select({ most: max(t.v) }).from(t)).toEqual([{ most: values[9] }])
    const both = reader.select().from(t).where(lt(t.v, values[3])).union(reader.select().from(t)).orderBy(asc(t.v))
    expect((await both).map(({ n }) => n)).toEqual(positions)
    const related = drizzleOf(sql, { schema: { t } })
    expect((await related.query.t.findFirst({ orderBy: desc(t.v) })).v).toEqual(values[9])
  })
})

test("a key sorts too, and a bigint compares with a float", async () => {
  expect(await run("select n from wide where _key > # order by _key", -(2n ** 70n))).toEqual(positions)
  expect(await run("select n from amounts where v between -5.5 and 2.1e19 order by n")).toEqual([3, 4, 5, 6, 7])
})

test("a far bound is right for a column of ordinary values", async () => {
  const [first, last] = [new Date(-8.64e15), new Date(8.64e15)]
  expect(await run("select count(*) from plain where at between # and #", first, last)).toEqual([3])
  expect(await run("select count(*) from plain where cents > #", -(2n ** 70n))).toEqual([3])
})

test("ordinary values keep their indexes, until a write adds another kind", async () => {
  const growing = define("growing", { value: z.object({ cents: z.bigint() }), index: ["cents"] })
  await using copy = openSql(db, [growing])
  await db.in(growing).putMany(Array.from({ length: 50 }, (_, n) => [n, { cents: n === 1 ? 1n : 0n }]))
  expect((await copy`explain query plan select cents from growing where cents > 0`)[0].detail).toStartWith("SEARCH")
  await db.in(growing).put(2, { cents: -(2n ** 70n) })
  expect(await copy`select _key from growing where cents > 0`).toEqual([{ _key: 1 }])
  for (const column of ["at", "iso"])
    expect((await run(`explain query plan select * from plain where ${column} = #`, march))[0]).toStartWith("SEARCH")
})

describe("a Date that is compared with", () => {
  test.each(["day", "clock", "zoned", "loose", "line ->> 'day'", "substr(at, 1, 10)", "coalesce(day, '')"])(
    "%s selects the right rows",
    async (text) => {
      const keysWhere = (test, ...params) => run(`select _key from orders where ${text} ${test} order by 1`, ...params)
      for (const bound of [march, new Date(march.getTime() + 1)]) {
        for (const [operator, holds] of Object.entries({ ...operators, "=": (a, b) => +a === +b })) {
          const expected = [0, 1, 2].filter((n) => holds(new Date(days[n]), bound))
          expect(await keysWhere(`${operator} #`, bound), operator).toEqual(expected)
        }
      }
      expect(await keysWhere("between # and '2027-03-02'", march)).toEqual([1, 2])
      expect(await keysWhere("in (#)", [march, days[2]])).toEqual([1, 2])
      expect(await keysWhere("in (#, #)", march, days[0])).toEqual([0, 1])
    }
  )

  test("text that begins with a timestamp is not refused", async () => {
    expect(await run("select _key from orders where id >= # order by 1", march)).toEqual([1, 2])
  })

  test.each([
    "ms",
    "seconds",
    "big",
    "_key",
    "ms / 1000",
    "ms + 1",
    "unixepoch(at)",
    "strftime('%s', at)",
    "us",
    "untyped"
  ])("%s is refused", async (text) => {
    const failure = await failureOf(run(`select 1 from orders where ${text} >= #`, march))
    expect(failure).toMatch(/^invalid-argument.*compared with a Date.*date.getTime\(\)/)
  })

  test.each([
    "select _key from orders where $ >= coalesce(#, 0)",
    "select _key from orders where $ >= coalesce(#, $)",
    "select _key from orders where $ >= (select #)",
    "with bound(since) as (select #) select _key from orders, bound where $ >= since"
  ])("a day or a number keeps these rules if an expression passes it on: %s", async (text) => {
    const keysFor = (column, bound) => run(`${text.replaceAll("$", column)} order by 1`, bound)
    expect(await keysFor("day", march)).toEqual([1, 2])
    expect(await failureOf(keysFor("ms", march))).toContain("compared with a Date")
    expect(await keysFor("ms", march.getTime())).toEqual([1, 2])
  })

  test("text in the spelling of a Date keeps its index if an expression passes the Date on", async () => {
    const plan = await run("explain query plan select _key from plain where iso >= coalesce(#, '')", march)
    expect(plan.join()).toContain("SEARCH")
  })

  test("a number is refused in a list and through Drizzle, where a day has the right rows", async () => {
    expect(await failureOf(run("select 1 from orders where ms in (#)", [march]))).toContain("compared with a Date")
    const { t } = tablesOf({ t: { collection: orders, columns: { loose: "any", untyped: "any" } } })
    const from = (column) => drizzleOf(sql).select({ key: t._key }).from(t).where(gte(column, march))
    expect(await from(t.day)).toEqual([{ key: 1 }, { key: 2 }])
    expect(await from(t.ms).catch((error) => String(error.cause ?? error))).toContain("compared with a Date")
  })
})
