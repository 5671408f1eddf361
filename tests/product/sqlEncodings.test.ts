/**
 * Compares SQL's answers with the same conditions on the rows in JavaScript, for each encoded type of column, each
 * spelling of a value, and several time zones.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { dirname } from "node:path"
import { and, asc, between, eq, gt, inArray, max, sql as raw } from "drizzle-orm"
import * as fc from "fast-check"
import { z } from "zod"
import { drizzleOf, tablesOf } from "../../packages/reefkv/src/drizzle.ts"
import { collection, type Database, open } from "../../packages/reefkv/src/index.ts"
import { openSql, type Sql } from "../../packages/reefkv/src/sql.ts"

const midnight = Date.UTC(2027, 2, 14)
const hour = 3_600_000
/** Few values, so that equal ones are frequent. New York changes its clocks on that day. */
const times = [-24 * hour, -hour, -1, 0, 1, 500, 1_000, 7 * hour, 9.5 * hour, 24 * hour].map((ms) => midnight + ms)
const values = {
  at: times.map((ms) => new Date(ms)),
  price: [-7, 0, 0.1 + 0.2, 2, 3.5, 7, 10, 1e15],
  count: [-1, 0, 2, 9, 10, 100],
  big: [-(2n ** 63n), -5n, 9n, 10n, 2n ** 53n + 1n, 2n ** 63n - 1n],
  flag: [false, true],
  name: ["", "7", "a", "a b", "it's", "true"],
  score: [-1, 0.5, 9, 10, 100]
}
const value = z.object({
  id: z.int(),
  at: z.date().nullable(),
  price: z.number().nullable(),
  count: z.int().nullable(),
  big: z.bigint().nullable(),
  flag: z.boolean().nullable(),
  name: z.string().nullable(),
  score: z.union([z.number(), z.array(z.string())]).nullable(),
  answer: z.union([z.number(), z.string(), z.boolean(), z.date(), z.array(z.int())])
})
const answers = [9, "9", "yes", true, false, 1, new Date(midnight), [9]]
const things = collection("things", { key: [Number], keyFields: ["id"], value })
const rows = Array.from({ length: 60 }, (_, id) => ({
  id,
  ...Object.fromEntries(Object.entries(values).map(([name, all]) => [name, all[id % (all.length + 1)] ?? null])),
  answer: answers[id % answers.length]
}))

let db: Database
let sql: Sql
beforeAll(async () => {
  db = await open({ timeoutMs: 600_000, onEvent: () => {} })
  await db.in(things).createMany(rows)
  sql = openSql(db, [{ collection: things, index: ["at", "score"] }])
})
afterAll(() => db.close())

const select = async (text, params = []) => (await sql.batch([{ sql: text, params }])).results[0].rows.flat()
const idsWhere = (isMatch) => rows.filter(isMatch).map(({ id }) => id)
const mark = (param) => ({ text: "?", params: [param] })
const literal = (text) => ({ text, params: [] })
const quoted = (text) => literal(`'${text.replaceAll("'", "''")}'`)

const textsOf = (date: Date) => {
  const iso = date.toISOString()
  const shifted = (hours) => new Date(date.getTime() + hours * hour).toISOString().slice(0, -1)
  const all = [iso, `${shifted(2)}+02:00`, `${shifted(-3.5)}-0330`, `${shifted(9).replace("T", " ")}+09`, shifted(0)]
  const short = all.map((text) => text.replace(".000", ""))
  const shorter = [iso.replace(":00.000Z", ""), iso.replace("T00:00:00.000Z", ""), iso.replace(".500", ".5")]
  return [...all, ...short, ...shorter, shifted(0).replace("T", " "), iso.replace("Z", "000Z"), iso.toLowerCase()]
}

const spellingsOf = (given) => {
  if (typeof given === "string") return [mark(given), quoted(given)]
  if (typeof given === "bigint") return [mark(given), literal(`${given}`), mark(`${given}`), quoted(`${given}`)]
  if (!(given instanceof Date)) return [mark(given), literal(`${given}`), mark(Number(given))]
  const iso = given.toISOString()
  const computed = [
    { text: "datetime(?, 'subsec')", params: [given] },
    literal(`datetime(${given.getTime() / 1_000}, 'unixepoch', 'subsec')`),
    { text: "coalesce(null, ?)", params: [iso.replace("T", " ")] },
    literal(`(select '${iso.slice(0, 10)}' || ' ${iso.slice(11, 23)}')`),
    literal(`case when 1 then '${iso.replace("T", " ")}' end`),
    ...(iso.endsWith(".000Z") ? [literal(`datetime('${iso}')`)] : []),
    ...(iso.endsWith("T00:00:00.000Z") ? [literal(`date('${iso}')`)] : [])
  ]
  return [mark(given), ...textsOf(given).flatMap((text) => [mark(text), quoted(text)]), ...computed]
}

const order = (a, b) => (a < b ? -1 : a > b ? 1 : 0)
/** In each condition, X is the column, and A and B are values. Its function gets their order relative to the column. */
const conditions = {
  "X = A": (a) => a === 0,
  "A <> X": (a) => a !== 0,
  "X < A": (a) => a < 0,
  "X <= A": (a) => a <= 0,
  "A < X": (a) => a > 0,
  "not (X) < (A)": (a) => a >= 0,
  "X is not distinct from A": (a) => a === 0,
  "X between A and B": (a, b) => a >= 0 && b <= 0,
  "X not between A and B": (a, b) => a < 0 || b > 0,
  "X in (A, B)": (a, b) => a === 0 || b === 0,
  "X not in (select A)": (a) => a !== 0,
  "(X, 1) > (A, 0)": (a) => a >= 0,
  "case X when A then 1 end": (a) => a === 0
}
/** The ways to reach a column, whose name stands for NAME. */
const queries = [
  ["select id from things where WHERE", "NAME"],
  ['select "t"."id" from "things" as "t" where WHERE', '"t"."NAME"'],
  ["select id from (select id, NAME as x from things) where WHERE", "x"],
  ["with c(id, x) as (select id, NAME from things) select id from c where WHERE", "c.x"],
  [
    "select id from (select * from things where id < 9 union all select * from things where id >= 9) where WHERE",
    "NAME"
  ],
  ["select id from things group by id having WHERE", "max(NAME)"],
  ["select a.id from things a left join things b on b.id = a.id where WHERE", "coalesce(b.NAME, a.NAME)"],
  ["select id from things o where exists (select 1 where WHERE)", "(select NAME from things where id = o.id)"]
]

const spelledOf = (name) =>
  fc
    .constantFrom(...values[name])
    .chain((given) => fc.constantFrom(...spellingsOf(given)).map((one) => ({ ...one, given })))

describe.each(["UTC", "America/New_York", "Asia/Kathmandu"])("in %s", (zone) => {
  const zoneBefore = Intl.DateTimeFormat().resolvedOptions().timeZone
  beforeAll(() => {
    process.env.TZ = zone
    expect(new Date(midnight).getTimezoneOffset() === 0).toBe(zone === "UTC")
  })
  afterAll(() => {
    process.env.TZ = zoneBefore
  })

  test.each(Object.keys(values))("conditions on %s match the same rows as in JavaScript", async (name) => {
    const choices = [fc.constantFrom(...queries), fc.constantFrom(...Object.keys(conditions))]
    const property = fc.asyncProperty(
      ...choices,
      spelledOf(name),
      spelledOf(name),
      async ([query, column], condition, A, B) => {
        const params = []
        const where = condition.replace(/[XAB]/g, (letter) => {
          const operand = { A, B, X: literal(column) }[letter]
          params.push(...operand.params)
          return operand.text
        })
        const text = `${query.replace("WHERE", where).replaceAll("NAME", name)} order by 1`
        const isMatch = (row) =>
          row[name] !== null && conditions[condition](order(row[name], A.given), order(row[name], B.given))
        expect(await select(text, params)).toEqual(idsWhere(isMatch))
      }
    )
    await fc.assert(property, { numRuns: name === "at" ? 200 : 40 })
  })

  test.each(Object.keys(values))("%s sorts as in JavaScript, and a list finds its elements", async (name) => {
    const sorted = rows.filter((row) => row[name] !== null).sort((a, b) => order(a[name], b[name]))
    expect(await select(`select id from things where ${name} notnull order by ${name}, id`)).toEqual(
      sorted.map(({ id }) => id)
    )
    const given = values[name][1]
    for (const { params } of spellingsOf(given).filter(({ text }) => text === "?")) {
      const found = await sql([`select id from things where ${name} in (`, ") order by 1"], params)
      expect(found.map(({ id }) => id)).toEqual(idsWhere((row) => row[name] === given))
    }
  })

  test("a Date is compared with a computed time, and digits beyond milliseconds count", async () => {
    const units = { "date(at)": 24 * hour, "datetime(at)": 1_000, "datetime(at, 'subsec')": 1 }
    for (const [computed, unit] of Object.entries(units)) {
      for (const date of values.at) {
        for (const condition of ["X = A", "X <= A", "X < A"]) {
          const text = `select id from things where ${condition.replace("X", computed).replace("A", "?")} order by 1`
          const isMatch = ({ at }) => at !== null && conditions[condition](order(at - (at % unit), date))
          expect(await select(text, [date])).toEqual(idsWhere(isMatch))
        }
      }
    }
    const later = await select("select id from things where at >= ? order by 1", ["2027-03-14T00:00:00.000001Z"])
    expect(later).toEqual(idsWhere(({ at }) => at > midnight))
  })

  test("Drizzle's queries give the right rows and dates", async () => {
    const { things: t } = tablesOf({ things })
    const reader = drizzleOf(sql, { schema: { things: t } })
    const [from, to] = [new Date(midnight), new Date(midnight + hour)]
    const where = and(between(t.at, from, to), gt(t.score, 9), raw`${t.at} < datetime(${to})`)
    const wanted = rows.filter(({ at, score }) => at >= from && at < to && score > 9)
    expect(wanted.length).toBeGreaterThan(0)
    expect(await reader.query.things.findMany({ where, orderBy: asc(t.id) })).toEqual(wanted.map(asDrizzleReturns))
    const inner = reader
      .select({ last: max(t.at).as("last"), top: max(t.score).as("top") })
      .from(t)
      .as("inner")
    expect(await reader.select().from(inner).where(gt(inner.last, from))).toEqual([
      { last: values.at.at(-1), top: 100 }
    ])
    for (const answer of answers) {
      const found = await reader
        .select({ id: t.id })
        .from(t)
        .where(and(eq(t.answer, answer), inArray(t.answer, [answer])))
      expect(found.map(({ id }) => id)).toEqual(idsWhere((row) => row.answer === answer))
    }
    const above = reader.select().from(t).where(gt(t.answer, 8))
    expect(await above.catch((error) => (error.cause ?? error).message)).toContain("greater than any number")
    const decoded = async (computed) =>
      (
        await reader
          .select({ at: computed.mapWith(t.at) })
          .from(t)
          .where(eq(t.at, from))
          .get()
      ).at
    expect(await decoded(raw`datetime(${t.at}, '+9 hours')`)).toEqual(new Date(midnight + 9 * hour))
    expect(await decoded(raw`date(${t.at})`)).toEqual(from)
    await expect(decoded(raw`unixepoch(${t.at})`)).rejects.toThrow("is no ISO timestamp")
  })
})

/** A date inside a JSON column comes back as a string. */
const asDrizzleReturns = (row) => ({ ...row, answer: JSON.parse(JSON.stringify(row.answer)) })

test("a union finds each of its values, and refuses plain text", async () => {
  for (const answer of answers) {
    const wanted = idsWhere((row) => row.answer === answer)
    const param = typeof answer === "string" ? JSON.stringify(answer) : answer
    expect(await select("select id from things where answer = ?", [param])).toEqual(wanted)
    expect((await sql`select id from things where answer in (${[answer]})`).map(({ id }) => id)).toEqual(wanted)
  }
  await expect(select("select id from things where answer = true")).rejects.toThrow("answer ->> '$'")
  await expect(select("select id from things where flag = 'true'")).rejects.toThrow("Write true without quotes")
})

test.each([
  ["'#' || price", (price) => `#${price}`],
  ["cast(price as text)", String],
  ["concat(price, '/', -price)", (price) => `${price}/${-price}`],
  ["format('%s', coalesce(price, 0))", String],
  ["(select group_concat(x) from (select price as x))", String],
  ["(select sum(t.price) || '' from things t where t.id = things.id)", String],
  ["length(price)", (price) => String(price).length],
  ["price like '%0'", (price) => Number(String(price).endsWith("0"))],
  ["format('%.2f', price)", (price) => price.toFixed(2)],
  ["price / 2", (price) => price / 2]
])("%s gives what JavaScript gives", async (expression, compute) => {
  const wanted = rows.filter(({ price }) => price !== null).map(({ price }) => compute(price))
  expect(await select(`select ${expression} from things where price notnull order by id`)).toEqual(wanted)
})

test.each([
  "select 'a' || price from things where price = 7 union select 'b' order by 'a' || price desc",
  "select 'b' union select 'a' || t.price from things t where price = 7 order by ('a' || price) desc nulls last",
  "select 'b' from things union select 'a' || price from (select 7 as price) order by ('a' || price) collate nocase desc"
])("%s sorts by the column of one part", async (text) => {
  expect(await select(text)).toEqual(["b", "a7"])
})

test("a column of numbers stays REAL, so whole numbers divide exactly", async () => {
  const text =
    "select a.price / b.count, typeof(a.price) from things a, things b where a.price = 7 and b.count = 2 limit 1"
  expect(await select(text)).toEqual([3.5, "real"])
})

test("text that is declared as a date or a bigint gets that encoding", async () => {
  const texts = collection("texts", { key: [Number], value: z.object({ at: z.string(), big: z.string() }) })
  await db.in(texts).put(1, { at: "2027-03-14T02:00:00+02:00", big: "10" })
  await using declared = openSql(db, [{ collection: texts, columns: { at: "date", big: "bigint" } }])
  expect(await declared`select _key from texts where at = '2027-03-14' and big = '10' and big < 11`).toEqual([
    { _key: 1 }
  ])
})

test("Kysely's queries give the right rows", async () => {
  // Use the Kysely that better-auth depends on.
  const path = Bun.resolveSync("kysely", dirname(Bun.resolveSync("better-auth", import.meta.dir)))
  const {
    DummyDriver,
    Kysely,
    sql: kyselySql,
    SqliteAdapter,
    SqliteIntrospector,
    SqliteQueryCompiler
  } = await import(path)
  const kysely = new Kysely({
    dialect: {
      createAdapter: () => new SqliteAdapter(),
      createDriver: () => new DummyDriver(),
      createIntrospector: (one) => new SqliteIntrospector(one),
      createQueryCompiler: () => new SqliteQueryCompiler()
    }
  })
  const { parameters, sql: text } = kysely
    .with("recent", (q) =>
      q.selectFrom("things").select(["id", "at as seen"]).where("at", ">=", "2027-03-14T00:00:00Z")
    )
    .selectFrom("recent")
    .innerJoin("things as t", (join) => join.onRef("t.id", "=", "recent.id").onRef("t.at", "=", "seen"))
    .select("t.id")
    .where("seen", "<", kyselySql`datetime(${"2027-03-14"}, '+8 hours')`)
    .where("count", "not in", [0, 2])
    .where((eb) => eb(eb.refTuple("seen", "t.id"), ">", eb.tuple("2027-03-14 00:00:00", 3)))
    .where((eb) => eb.exists(eb.selectFrom("things").select("id").where("at", "is not", null)))
    .orderBy("t.id")
    .limit(50)
    .compile()
  const wanted = idsWhere(
    ({ at, count, id }) => at >= midnight && at < midnight + 8 * hour && ![null, 0, 2].includes(count) && id !== 3
  )
  expect(wanted.length).toBeGreaterThan(0)
  expect(await select(text, parameters)).toEqual(wanted)
})

test("a keyword that SQLite accepts as a name is a column like any other", async () => {
  const words = ["asc", "by", "cross", "desc", "full", "inner", "left", "natural", "right", "window"]
  const each = (value) => Object.fromEntries(words.map((word) => [word, value]))
  const nodes = collection("nodes", { key: [Number], value: z.object(each(z.date())) })
  const at = new Date(midnight)
  await db.in(nodes).put(1, each(at))
  const ofNodes = openSql(db, [nodes])
  for (const word of words) {
    const start = `select ${word} = '2027-03-14' as same from nodes natural left join (select 1) where ${word} in (`
    const parts = [start, `) and (${word} = '2027-03-14') group by ${word} order by ${word} desc`]
    expect(await ofNodes(Object.assign(parts, { raw: parts }), [at]), word).toEqual([{ same: 1 }])
  }
})

test("the hour 24 is the next day's midnight", async () => {
  const found = await select("select id from things where at = '2027-03-13T24:00' order by id")
  expect(found).toEqual(idsWhere(({ at }) => at?.getTime() === midnight))
})

test("`is true` finds the rows that have a date", async () => {
  expect(await select("select id from things where at is true order by id")).toEqual(idsWhere(({ at }) => at !== null))
})
