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
    { collection: things, index: ["n", "t", "tags", "at"] },
    counts,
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
  ["t in (#)", [[]], []],
  ["n in (#)", [[]], []],
  ["n not in (#)", [[]], [1, 2, 3, 4, 5]],
  ["n + 0 not in (#)", [[]], [1, 2, 3, 4, 5]],
  ["t not in (#)", [[]], [1, 2, 3, 4, 5]],
  ["n not in (#)", [[1, null]], []],
  ["at in (#)", [[day, new Date(2), null]], [1, 2]],
  ["n in (#)", [Array.from({ length: 40_000 }, (_, i) => i + 2)], [2]],
  ["tags in (#)", [[]], []],
  ["tags -> '$' in (#)", [[["a"]]], [3]],
  ["tags not in (#)", [[[1, null]]], [2, 3]],
  ["tags in (#)", [[["a"], []]], [2, 3]],
  ["tags in (#, #)", [["a"], []], [2, 3]],
  ["answer in (#)", [[9]], [1]],
  ["answer ->> '$' between # and 200", [10], [2, 3]],
  ["answer = 9 or answer ->> 0 = 9", [], [1, 5]],
  ["answer = #", [day], [4]],
  ["answer = json('9') or answer = json_quote(10) or json('1E2') = answer", [], [1, 2, 3]],
  ["answer = '[9]' -> 0", [], [1]],
  ["answer -> '$' = '9' and json(answer) = #", ["9"], [1]],
  ["answer ->> '$' > 9 and typeof(answer) <> 'text'", [], [2, 3]],
  ["at >= '197' and at < # and at < '9'", ["198"], [1, 2]],
  ["at > 197 and at < 1971", [], [1, 2]],
  ["max(coalesce(at, 0), 0) || '' = '0'", [], [3, 4, 5]],
  ["iif(n = 1, null, at) = '1970-01-01 00:00:00.002'", [], [2]],
  ["nullif(at, '1970-01-01 00:00:00.001') notnull", [], [2]],
  ["coalesce(at, 0) = -1", [], []],
  ["'1' in (t, at) or 'n2' in (t, at)", [], [1]],
  ["# in (t, at)", ["1970-01-01 00:00:00.002"], [2]],
  ["# not in (t, at)", ["n2"], [1, 2]],
  ["case when n = 1 then at else 'in 2 days' end = 'in 2 days'", [], [2, 3, 4, 5]],
  ["coalesce(at, #) in (#)", ["Q1", ["Q1", "1970-01-01 00:00:00.002"]], [2, 3, 4, 5]],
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

test("a batch compares a list as one value, and refuses it if the column cannot hold it", async () => {
  const select = (name) => sql.batch([{ sql: `select _key from things where ${name} in (?)`, params: [[9]] }])
  expect((await select("answer")).results[0].rows).toEqual([[5]])
  expect(await failureOf(select("n"))).toMatch(/^invalid-argument.*parameter 1 is a list.*json_each/)
})

test("a JSON column returns numbers exactly, and joins with a string as text", async () => {
  expect(await run("select answer from things where _key between 50 and 99")).toEqual(numbers)
  expect(await run("select _key from things where answer = cast('009' as text)")).toEqual([])
})

test("the maximum of a union with strings is refused, and the advice works", async () => {
  expect(await failureOf(run("select max(answer) from things"))).toContain("answer ->> '$'")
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

test("ordering by an alias of the converted number is not refused", async () => {
  await using fresh = openSql(db, [things])
  const rows = await fresh`select answer ->> '$' as answer from things where _key < 4 order by answer`
  expect([rows.map((row) => row.answer), events]).toEqual([[9, 10, 100], []])
})

test.each([
  ["things where at > #", [new Date(Number.NaN)], "parameter 1 is an invalid Date"],
  ["things where at in (#)", [[new Date(Number.NaN)]], "an element of parameter 1 is an invalid Date"],
  ["things where at > 20270101;", [], "the number 20270101"],
  ["things where at in (1, 10000)", [], "the number 10000"],
  ["things where at > strftime('%s', 'now')", [], "whose unit is unknown"],
  ["things where at > unixepoch() - 60", [], "unixepoch(at) > unixepoch("],
  ["things where julianday('now') < at", [], "whose unit is unknown"],
  ["things a join counts b where a.at < #", [1e12], "the number 1000000000000"],
  ["things where at > #", ["03/01/2027"], "'03/01/2027', which is no ISO timestamp"],
  ["things where at > #", ["Mon, 01 Mar 2027 09:00:00 GMT"], "no ISO timestamp"],
  ["things where at > #", ["2027-13-01T00:00+01:00"], "no ISO timestamp"],
  ["things where at > 'now'", [], "datetime('now')"],
  ["things where at - # > 5", [new Date(0)], "only its year"],
  ["things where cast(at as date) = '2027-03-01'", [], "date(at)"],
  ["things group by n having avg(at)", [], "only its year"],
  ["things where n <> #", [[1, 2]], "parameter 1 is a list"],
  ["things where # = t", [new Set(["a"])], "parameter 1 is a list"],
  ["things where n not in (#, #)", [1, [2]], "parameter 2 is a list"],
  ["things where lower(t) != #", [["a"]], "parameter 1 is a list"],
  ["(select _key as id from things) where id is not #", [[1]], "parameter 1 is a list"],
  ["things where answer = 'yes'", [], "answer ->> '$'"],
  ["things where answer <> #", ["9"], "answer ->> '$'"],
  ["things where answer = t", [], "answer ->> '$'"],
  ["things where answer > #", ['"a"'], "do not sort like text"],
  ["things where 50 < answer", [], "typeof(answer) <> 'text'"],
  ["things where answer between n and #", [50], "greater than any number"],
  ["things where at = coalesce(#, at)", ["03/01/2027"], "no ISO timestamp"],
  ["things where # in (at, at)", ["03/01/2027"], "no ISO timestamp"],
  ["things where coalesce(at, 'in 2 days') > at", [], "no ISO timestamp"],
  ["things where coalesce(at, 0) = #", [1e12], "whose unit is unknown"],
  ["things a order by n, a.answer desc limit 1", [], "do not sort like text"],
  ["(select answer as a from things) order by 1 nulls last", [], "do not sort like text"],
  ["things where rank() over (order by answer)", [], "do not sort like text"]
])("select * from %s is refused", async (text, params, cause) => {
  const failure = await failureOf(run(`select * from ${text}`, ...params))
  expect(failure).toStartWith("invalid-argument")
  expect(failure).toContain(cause)
})

test.each([
  "things where datetime(at) > datetime('now') and unixepoch(at) > # and at > 2027 and at >= date('now')",
  "things where at >= datetime('now', 'start of month', '-1 month') and datetime('2027-02-01') > at",
  "things where t = 'at > datetime(1)' /* at > 12345 */ -- at > current_timestamp",
  "things where at > replace(datetime('now'), ' ', 'T') or at > '' or at > 0 or coalesce(at, 'never') = 'never'",
  "things where at between '1970' and '1970-01~' and at <= '2027-02-31' and at like '1970%'",
  "things where at > 0 and at < 9999",
  "things a join counts b where b.at < #",
  "things where exists (select 1 from counts where at - 1 < #)",
  "things where exists (select 1 from json_each(tags) at, (select 5 as at) where at * 2 < #)",
  "things where answer = 1 or answer = n or answer = '\"yes\"' order by tags, answer ->> '$'",
  "(select answer ->> '$' as answer from things order by answer collate nocase)",
  "(select at from things union all select at from counts) where at > #",
  "counts where at > # and 'things'",
  "(select datetime(at) at from things) where at > current_timestamp",
  "(with x(at) as (select unixepoch(at) from things) select * from x where at > #)",
  "(with x(at, n) as (select * from (select at from things) join (select at, n from things) using (at)) select n + 1 from x)",
  "(with things as (select at from counts) select * from things where at + 1 > #)",
  "(with recursive x(at) as (select 1 union all select at + 1 from x where at < 3) select x.at from x, things)",
  "things where case when at is null then 0 else unixepoch(at) end > # and at is not distinct from at"
])("select 1 from %s is accepted", async (text) => {
  const params = text.includes("#") ? [1e12] : []
  expect(await failureOf(run(`select 1 from ${text}`, ...params))).toBe("no error")
})

test("a converted operand uses the index, and keeps the name of its result column", async () => {
  for (const bound of ["#", "'2027-01-01 10:00'", "datetime('now')", "(select t from things limit 1)"]) {
    const params = bound === "#" ? ["2027-01-01"] : []
    expect((await run(`explain query plan select * from things where at = ${bound}`, ...params))[0]).toStartWith(
      "SEARCH"
    )
  }
  const names = ["at > '1970'", "datetime('now')>at", "'1970'<at"]
  const { results } = await sql.batch([{ sql: `select ${names.join()} from things` }])
  expect(results[0].columns).toEqual(names)
})

test("a rewritten column without an alias can be selected by its text", async () => {
  const inner = `select at > '1970', "n" in (#)from things where _key = 1`
  expect(await run(`select "at > '1970'" + """n"" in (?)" from (${inner})`, [1])).toEqual([2])
})

test("a column of the type json finds a number by its JSON text", async () => {
  await using declared = openSql(db, [{ collection: things, columns: { n: "json" } }])
  const rows = await declared`select _key from things where n = '1' or n = ${"2"} or n = '-01' order by 1`
  expect(rows).toEqual([{ _key: 1 }, { _key: 2 }])
})

test("broken and deeply nested statements get an ordinary error", async () => {
  for (const text of ["at >", "at between", "case when at > '1", "at in (", "a.", "at collate", "(".repeat(50_000)])
    expect(await failureOf(run(`select 1 from things where ${text}`))).toStartWith("invalid-argument: sql: ")
  expect(await run(`select _key from things where ${"(".repeat(900)}at > '1970'${")".repeat(900)}`)).toHaveLength(2)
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
  const binder = new Binder([layoutOf(things).layout])
  const bind = (at) => binder.bind([{ sql: "select 1 from things where n = 12345 and at > ?", params: [at] }], "batch")
  expect(bind("2027-01-01 10:00")[0].statement().params).toEqual(["2027-01-01T10:00:00.000Z"])
  expect(() => bind(1e12)).toThrow("whose unit is unknown")
})

test("a long list of marks is one comparison, and keeps the positions of all parameters", async () => {
  const ones = Array(20).fill(1)
  const list = `(#${", #".repeat(ones.length)})`
  const where = (condition, ...params) => run(`select _key from things where ${condition}`, ...params)
  expect(
    new StatementTexts([]).of(`select n in ${list.replaceAll("#", "?")}`).uses.comparisons[0].operands
  ).toHaveLength(2)
  expect(await where(`n in ${list} and n in (#)`, ...ones, 2, [2, 3])).toEqual([2])
  expect(await where(`tags in ${list}`, ["a"], ...ones)).toEqual([3])
  expect(await failureOf(where(`tags and at in ${list}`, ...ones, day))).toContain("parameter 21 ")
})
