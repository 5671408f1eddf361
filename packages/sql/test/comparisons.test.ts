import { afterAll, beforeAll, expect, test } from "bun:test"
import { z } from "zod"
import { collection, type Database, open } from "../../reefkv/src/index.ts"
import { openSql, type Sql, searchWords } from "../../reefkv/src/sql.ts"
import { Binder } from "../src/Binder.ts"
import { layoutOf } from "../src/layout.ts"
import { StatementTexts } from "../src/text/StatementTexts.ts"
import { define, failureOf, patient } from "./setUp.ts"

const fields = { n: z.int(), t: z.string(), at: z.date(), tags: z.array(z.any()), loose: z.any() }
const answer = z.union([z.number(), z.string(), z.array(z.number())])
const things = collection("things", { key: [Number], value: z.object({ ...fields, answer }).partial() })
const counts = define("counts", { value: z.object({ at: z.int() }) })
const [words, trigrams] = [define("words"), define("trigrams")]
const day = { toJSON: () => new Date(1).toISOString() }
const odd = [
  2n ** 60n + 1n,
  2n ** 70n,
  2 ** 62,
  Infinity,
  0.1 + 0.2,
  true,
  "ff",
  Uint8Array.of(255),
  new Uint8Array(),
  "a\0b",
  ["ff"],
  { a: 1n }
]
const numbers = [0.1 + 0.2, 1 / 3, 1e21, 2 ** 60, 5e-324, Number.MAX_VALUE, Number.MAX_SAFE_INTEGER, -1.5]
const events = []
let db: Database
let sql: Sql
beforeAll(async () => {
  db = await open({ ...patient, onEvent: (event) => event.type !== "sql-build" && events.push(event) })
  await db
    .in(things)
    .putMany([
      [1, { n: 1, t: "1", at: new Date(1), tags: [1, null], answer: 9 }],
      [2, { n: 2, t: "[]", at: new Date(2), tags: [], answer: 10 }],
      [3, { tags: ["a"], answer: 100 }],
      [4, { answer: day.toJSON() }],
      [5, { answer: [9] }],
      ...odd.map((loose, i) => [10 + i, { loose }]),
      ...numbers.map((answer, i) => [50 + i, { answer }]),
      ...Array.from({ length: 300 }, (_, i) => [100 + i, { n: -1 - i, t: `t${i}`, tags: [i] }])
    ])
  for (const one of [words, trigrams])
    await db.in(one).putMany(["Brass lamp", "我喜欢喝绿茶", "zebra"].map((t, n) => [n, { n, t }]))
  sql = openSql(db, [
    { collection: things, index: ["n", "t", "tags"] },
    { collection: words, search: ["t"] },
    { collection: trigrams, search: ["t"], tokenize: "trigram" }
  ])
})
afterAll(() => db.close())

/** Runs the text as a template, with a parameter for each #. */
const run = async (text, ...params) => (await sql(text.split("#"), ...params)).map((row) => Object.values(row).at(-1))

test.each([
  ["n in (#)", [[1, 9]], [1]],
  ["n NOT IN/* ? */( -- ?\n# )", [new Set([1])], [2]],
  ["t != 'in (?)' and n > # and (n in (#)) and t in (#)", [0, ["1", "2"], [1]], [1]],
  ["n in (#, #)", [1, 2], [1, 2]],
  ["n + 1 in (#)", [[3]], [2]],
  ["t in (#)", [[]], [2]],
  ["n in (#)", [[]], []],
  ["n not in (#)", [[]], [1, 2]],
  ["n + 0 not in (#)", [[]], [1, 2]],
  ["t not in (#)", [[]], [1]],
  ["n not in (#)", [[1, null]], []],
  ["at in (#)", [[day, new Date(2), null]], [1, 2]],
  ["n in (#)", [Array.from({ length: 40_000 }, (_, i) => i + 2)], [2]],
  ["tags in (#)", [[]], [2]],
  ["tags -> '$' in (#)", [["a"]], [3]],
  ["tags not in (#)", [[1, null]], [2, 3]],
  ["tags in (#)", [[["a"], []]], [2, 3]],
  ["tags in (#, #)", [["a"], []], [2, 3]],
  ["answer in (#)", [[9]], [1, 5]],
  ["answer ->> '$' between # and 200", [10], [2, 3]],
  ["answer = '9' or answer ->> 0 = 9", [], [1, 5]],
  ["answer = #", [day], [4]],
  ["# is null or answer in (#)", [day, day], [4]],
  ["at = # ->> '$' and at = json_extract(#, '$')", [day, day], [1]]
])("where %s", async (condition, params, keys) => {
  expect(await run(`select _key from things where _key < 10 and (${condition}) order by 1`, ...params)).toEqual(keys)
  expect(events.splice(0)).toEqual([])
})

test("each element of a list matches only its own value", async () => {
  for (const [i, value] of odd.entries())
    expect(await run("select _key from things where loose in (#)", [value, "other"])).toEqual([10 + i])
})

test("lists and joins with JSON use indexes, and a result column keeps its name", async () => {
  for (const column of ["_key", "n", "t", "tags"])
    expect((await run(`explain query plan select * from things where ${column} in (#)`, [1]))[0]).toStartWith("SEARCH")
  expect((await run("explain query plan select * from things a left join things b on b.t = a.tags"))[1]).toContain(
    "things_by_t "
  )
  expect(await sql`select 1 in (${[1]})`).toEqual([{ "1 in (?)": 1 }])
})

test("a batch compares a list as one value, and warns if the column cannot hold it", async () => {
  const statements = ["answer", "n"].map((name) => ({
    sql: `select _key from things where ${name} in (?)`,
    params: [[9]]
  }))
  expect((await sql.batch(statements)).results.map(({ rows }) => rows)).toEqual([[[5]], []])
  expect(events.splice(0)).toMatchObject([{ type: "sql-type-mismatch", collection: "things", column: "n" }])
})

test("a JSON column returns JSON text, and joins with a string as text", async () => {
  expect(await run("select answer from things where _key between 50 and 99")).toEqual(numbers.map(String))
  expect(await run("select _key from things where answer = cast('009' as text)")).toEqual([])
  const plan = await run("explain query plan select * from things a left join things b on b.t = a.answer")
  expect(plan[1]).toContain("things_by_t ")
})

test("the maximum of JSON numbers has a warning, whose advice works", async () => {
  await run("select max(answer) from things")
  expect(events.splice(0)).toMatchObject([{ column: "answer", message: expect.stringContaining("answer ->> '$'") }])
  expect(await run("select max(answer ->> '$') from things where _key < 4")).toEqual([100])
  await using untyped = openSql(db, [{ collection: things, columns: { answer: "any" } }])
  expect(await untyped`select max(answer) as top from things where _key < 4`).toEqual([{ top: 100 }])
  expect(events).toEqual([])
})

test.each([
  "at > #",
  "tags and # <= things.at",
  "tags and at between '' and #",
  "tags and date(#)",
  "tags ->> 0 = #",
  "ifnull(at, 0) > #"
])("an object with toJSON is refused in %s", async (condition) => {
  expect(await failureOf(run(`select 1 from things where ${condition}`, day))).toMatch(
    /^invalid-argument.*parameter 1.*toDate/
  )
})

const warningsOf = (text, ...params) => {
  const sent = []
  const binder = new Binder(
    [things, counts].map((one) => layoutOf(one).layout),
    (event) => sent.push(event.type)
  )
  binder.bind(Array(2).fill({ sql: `select * from ${text}`, params }), "template")
  return sent
}

test("ordering by an alias of the converted number has no warning", async () => {
  await using fresh = openSql(db, [things])
  const rows = await fresh`select answer ->> '$' as answer from things where _key < 4 order by answer`
  expect([rows.map((row) => row.answer), events]).toEqual([[9, 10, 100], []])
})

test("an invalid Date is NULL, with one warning", async () => {
  expect(await run("select #", new Date(Number.NaN))).toEqual([null])
  expect(events.splice(0)).toMatchObject([{ type: "sql-invalid-date" }])
  expect(warningsOf("things where at in (?)", [new Date(Number.NaN)])).toEqual(["sql-invalid-date"])
})

test.each([
  "things where at > datetime('now', '-1 hour')",
  `"things" where (CURRENT_TIMESTAMP) >= "things"."at" order by 1`,
  "things where at not between '2027' and datetime('2027-02-01')",
  "things where at >= datetime('now', 'start of day', '+9 hours')",
  "things where at > 20270101;",
  "things where at > 10000",
  "things where at > strftime('%s', 'now')",
  "things where 50 < answer",
  "things where answer between 1 and ?",
  "things a order by n, a.answer desc limit 1",
  "things order by answer nulls last",
  "things group by n having MIN(answer)",
  "things where at > unixepoch() - 60",
  "things a join counts b where a.at < ?"
])("one warning for %s", (text) => {
  expect(warningsOf(text, 1e12)).toEqual(["sql-type-mismatch"])
})

test.each([
  "things where datetime(at) > datetime('now') and unixepoch(at) > ? and at > 2027 and at >= date('now')",
  "things where at >= datetime('now', 'start of month', '-1 month') and datetime('2027-02-01') > at",
  "things where t = 'at > datetime(1)' /* at > 12345 */ -- at > current_timestamp",
  "things where n + at > 12345 and 12345 < at * 10",
  "things where at > replace(datetime('now'), ' ', 'T')",
  "things a join counts b where b.at < ?",
  "things where answer = 1 or answer > n order by tags, answer ->> '$'",
  "counts where at > ? and 'things'",
  "(select datetime(at) at from things) where at > current_timestamp",
  "(with x(at) as (select unixepoch(at) from things) select * from x where at > ?)"
])("no warning for %s", (text) => {
  expect(warningsOf(text, 1e12)).toEqual([])
})

test.each([
  ["words", "bra", false, []],
  ["words", 'bra - "la', true, [0]],
  ["words", "", true, []],
  ["words", "*", true, []],
  ["trigrams", "喝绿茶", false, [1]],
  ["trigrams", "绿茶", false, []],
  ["trigrams", "bra l", true, [0, 2]]
])("a search of %s for %j with prefix %p", async (table, text, prefix, keys) => {
  expect(await run(`select rowid from ${table}_search(#)`, searchWords(text, { prefix }))).toEqual(keys)
})

test("the options of a search are checked at once", () => {
  expect(["a", "b"].map(searchWords)).toEqual(['"a"', '"b"'])
  expect(() => searchWords("a", { prefix: 1 })).toThrow("prefix must be a boolean")
  expect(() => layoutOf({ collection: words, tokenize: "porter" })).toThrow("needs the option search")
  for (const tokenize of ["trigrams", "", 1, "ascii x", "trigram case_sensitive 1 remove_diacritics 1"])
    expect(() => layoutOf({ collection: words, search: ["t"], tokenize })).toThrow("tokenize must be")
})

test("a tokenizer gets its options", async () => {
  const tokenize = `porter unicode61 categories 'L* N*' tokenchars '-"'''`
  await using stems = openSql(db, [{ collection: words, search: ["t"], tokenize }])
  expect(await stems`select t from words_search('lamps')`).toEqual([{ t: "Brass lamp" }])
})

test("a text is parsed once, and the cache is bounded", () => {
  const texts = new StatementTexts([])
  const first = texts.of("select 1")
  expect(texts.of("select 1")).toBe(first)
  for (const n of [2, 3]) texts.of(`select ${n}`.padEnd(2 ** 16))
  expect(texts.of("select 1")).not.toBe(first)
})

test("a cached text is checked against the parameters of each call", () => {
  const sent = []
  const binder = new Binder([layoutOf(things).layout], (event) => sent.push(event.column))
  const bind = (at) => binder.bind([{ sql: "select 1 from things where n = 12345 and at > ?", params: [at] }], "batch")
  bind(new Date(1))
  expect(sent).toEqual([])
  bind(1e12)
  expect(sent).toEqual(["at"])
})

test("a long list of marks is one comparison, and keeps the positions of all parameters", async () => {
  const ones = Array(20).fill(1)
  const list = `(#${", #".repeat(ones.length)})`
  const where = (condition, ...params) => run(`select _key from things where ${condition}`, ...params)
  expect(new StatementTexts([]).of(`select n in ${list.replaceAll("#", "?")}`).comparisons).toHaveLength(2)
  expect(await where(`n in ${list} and n in (#)`, ...ones, 2, [2, 3])).toEqual([2])
  expect(await where(`tags in ${list}`, ["a"], ...ones)).toEqual([3])
  expect(await failureOf(where(`tags and at in ${list}`, ...ones, day))).toContain("parameter 21 ")
})
