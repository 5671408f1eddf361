import { expect, test } from "bun:test"
import { parse } from "csv-parse/sync"
import * as fc from "fast-check"
import { guarded, unguarded } from "../../src/transfer/csvText.ts"
import { csvLines } from "../../src/transfer/writeCsv.ts"
import { libraries, people, texts, tickets } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

const csv = { format: "csv", definition } as const

const clean = 'id,name,zip,balance,active,joined,note\n1,Zoë,007,-12.5,true,2024-01-02,"two\nlines"\n2,Bob,,3,false,,\n'
const rows = [
  [
    [1],
    { id: 1, name: "Zoë", zip: "007", balance: -12.5, active: true, joined: new Date("2024-01-02"), note: "two\nlines" }
  ],
  [[2], { id: 2, name: "Bob", balance: 3, active: false }]
]
const parsed = (lines: string) => JSON.parse(`[${lines.trim().replaceAll("\n", ",")}]`)
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le")

test.each([
  ["a clean file", clean],
  ["a byte order mark and CRLF", `\ufeff${clean.replace(/(?<!two)\n/g, "\r\n")}`],
  ["spaces after the commas", clean.replaceAll(",", ", ")],
  ["capitals in the header, and slashes after the year", clean.replace("id,name", "ID,Name").replace("-01-", "/01/")],
  ["semicolons", clean.replaceAll(",", ";")],
  ["sep=", `sep=~\r\n${clean.replaceAll(",", "~")}`],
  ["empty rows and columns", `\n${clean.replace(/(?<!two)\n/g, ",,\n")},,,,,,,,\n\n`],
  ["TRUE and FALSE, and no last line end", clean.replace(/true|false/g, (word) => word.toUpperCase()).trim()]
])("%s gives the same rows, wherever its chunks end", async (_, file) => {
  await using files = await openFiles()
  for (const chunkBytes of [1, 4_096]) {
    expect(await files.imported("people", file, { ...csv, overwrite: true }, chunkBytes)).toBe(2)
    expect<unknown>(await files.db.in(people).list().toArray()).toStrictEqual(rows)
  }
})

test.each([
  ["id;name;balance\n1;a;1,500", /line 2: column "balance": the decimal mark/],
  ["id;name;balance\n1;a;1.234", /--decimal comma/],
  ['id,name,balance\n1,a,"1,234"', /--decimal point/],
  ["id;name;balance\n1;a;1,23,4", /not a number/],
  ["id;name;balance\n1;a;1,234.5,6", /not a number/],
  ["id,name,note\n1,a,\\N", /column "note": \\N may stand for a missing value. Add --null '\\N' .* --null none/],
  ["id,name,zip\n1,a,NULL", /column "zip": NULL may stand for/],
  ["id,name,balance\n1,a,NULL", /--null 'NULL'/],
  ['"id","name","note"\n"1","a","NULL"', /--null 'NULL'/],
  ["id,name,balance\n1,a,1.23457E+15", /may have rounded/],
  ["id,name,balance\n1,a,0x10", /not a number/],
  ["id,name,joined\n1,a,01/02/2024", /unknown order/],
  ["id,name,joined\n1,a,2024-02-30", /not a valid date/],
  ["id,name,joined\n1,a,2024-02-03 10:00", /--time-zone/],
  ["id,name,nmae\n1,a,b", /line 1: the column "nmae" is unknown/],
  ["id,name,name\n1,a,b", /two columns "name"/],
  ["id,name;zip\n", /delimiter is ambiguous/],
  ['id,name\r\n1,"a\r\nb"\r\n\r\n2,b,c', /^1 stored; line 5: the header has 2 columns, and this row has 3/],
  ['id,name\n1,a\n2,"b\n3,c', /^1 stored; line 3: a quote is opened/],
  [Buffer.from("id,name\n1,a\n2,Zoë\n", "latin1"), /^1 stored; line 3: the text is not UTF-8/],
  [Buffer.from('id,name\n1,a\n2,"b\nZoë"\n3,c\n', "latin1"), /^1 stored; line 4: the text is not UTF-8/]
])("%j is refused", async (file, error) => {
  await using files = await openFiles()
  expect(await files.imported("people", file, csv)).toMatch(error)
})

test.each([
  ["utf-16le", utf16(clean.replaceAll(",", "\t"))],
  ["utf-16le", Buffer.from(clean, "utf16le")],
  ["utf-16be", utf16(clean).swap16()],
  ["windows-1252", Buffer.from(clean, "latin1")]
])("a file in %s is read only with its encoding (%#)", async (encoding, file) => {
  for (const chunkBytes of [1, 4_096]) {
    await using files = await openFiles()
    expect(await files.imported("people", file, csv, chunkBytes)).toMatch(/^0 stored.*not UTF-8.*--encoding/)
    expect(await files.imported("people", file, { ...csv, encoding }, chunkBytes)).toBe(2)
    expect<unknown>(await files.db.in(people).list().toArray()).toStrictEqual(rows)
  }
})

test("an import that has stopped at other bytes continues with their encoding, and loses no row", async () => {
  const file = Buffer.from("name,id\r\nAda,1\r\nÅsa,2\r\nBob,3", "latin1")
  for (let chunkBytes = 1; chunkBytes <= file.length; chunkBytes += 3) {
    await using files = await openFiles()
    expect(await files.imported("people", file, csv, chunkBytes)).toMatch(/^1 stored; line 3: the text is not UTF-8/)
    expect(await files.imported("people", file, { ...csv, encoding: "windows-1252", fromLine: 3 })).toBe(2)
    expect(await files.db.in(people).get(2)).toEqual({ id: 2, name: "Åsa" })
  }
})

test("flags settle what is in doubt", async () => {
  await using files = await openFiles()
  const options = { ...csv, decimal: "comma", timeZone: "Europe/Oslo", ignoreUnknown: true } as const
  expect(await files.imported("people", "id;name;balance;joined;x\n1;a;1.234,5;2024-07-01 12:00;y", options)).toBe(1)
  expect(await files.db.in(people).get(1)).toMatchObject({ balance: 1234.5, joined: new Date("2024-07-01T10:00Z") })
  // toMatchObject takes any two dates as equal.
  expect((await files.db.in(people).get(1)).joined).toEqual(new Date("2024-07-01T10:00Z"))
  expect(await files.imported("people", "id;name;joined\n2;b;2024-10-27 02:30", options)).toMatch(/twice or never/)

  const plain = { format: "csv", keyFields: ["id"] } as const
  const file = "id,name,balance\n3,007,007"
  expect(await files.imported("people", file, plain)).toMatch(/not known without --definition.*--type/)
  const types = new Map([
    ["balance", "number"],
    ["*", "string"]
  ] as const)
  expect(await files.imported("people", file, { ...plain, types })).toBe(1)
  expect(await files.db.in(people).get(3)).toEqual({ id: 3, name: "007", balance: 7 })
})

test.each(Object.values(libraries))("a schema of $name gives the types", async (collection) => {
  await using files = await openFiles()
  expect(await files.imported(collection.name, "$key,at,n,s\n1,2024-01-02,007,", csv)).toBe(1)
  const read = await files.db.in(collection as typeof libraries.valibot).get(1)
  expect(read).toStrictEqual({ at: new Date("2024-01-02"), n: 7 })
})

test("an export comes back with its types, empty cells and expiry", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db
    .in(people)
    .put([1], { id: 1, name: "-", zip: "", balance: -5, note: null, big: -(2n ** 70n) }, { ttl: "1h" })
  await from.db
    .in(people)
    .put([2], { id: 2, name: "", note: "a\r\nb", joined: new Date(5), visits: [{ at: new Date(0) }] })
  for (const options of [csv, { format: "csv" } as const]) {
    const text = await from.exported("people", options)
    expect(text).toContain(",'-,,-5,-1180591620717411303424,")
    expect(await to.imported("people", text, { ...csv, overwrite: true })).toBe(2)
    // The fields have the order of the columns.
    expect(parsed(await to.exported("people"))).toEqual(parsed(await from.exported("people")))
  }
})

test.each(["+05:30", "+0530"])("the offset %s counts with its minutes", async (offset) => {
  await using files = await openFiles()
  await files.imported("people", `id,name,joined\n1,a,2024-07-01T12:00${offset}`, csv)
  expect((await files.db.in(people).get(1))?.joined).toEqual(new Date("2024-07-01T06:30Z"))
})

test("a row that gets a generated id keeps its expiry time", async () => {
  await using files = await openFiles()
  expect(await files.imported("tickets", "text,$expires\na,2000-01-01\nb,2500-01-01", csv)).toBe(1)
  expect(await files.db.in(tickets).expiresIn(1)).toBeGreaterThan(0)
})

test("an export with tabs has no number whose point could group thousands", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db.in(people).put([1], { id: 1, name: "1.234", balance: -59.913 })
  expect(await to.imported("people", await from.exported("people", { ...csv, delimiter: "\t" }), csv)).toBe(1)
  expect(await to.db.in(people).get(1)).toEqual({ id: 1, name: "1.234", balance: -59.913 })
})

test("no header, key or cell is a formula, and an import restores them", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  const risky = [
    "=1+1",
    "+1",
    "-1",
    "@SUM(A1)",
    "\t=1",
    "\r=1",
    " =1",
    "＝1",
    "'=1",
    "a;=1",
    "a\t=1",
    "a\n=1;",
    "a\r=1;",
    "$version",
    "$key"
  ]
  for (const text of risky) await from.db.in(texts).put([text], { [text.trim()]: text })
  const text = await from.exported("texts", csv)
  const cells = parse(text).flat()
  expect(cells.flatMap((cell) => cell.split(/[;\t\r\n]/)).filter((cell) => /^\s*[=+\-@＝]/.test(cell))).toEqual([])
  expect(await to.imported("texts", text, csv)).toBe(risky.length)
  expect(await to.exported("texts")).toBe(await from.exported("texts"))

  const any = fc.string({ unit: fc.constantFrom(..."'=; \t\n\"a-") })
  for (const one of await fc.sample(any, { numRuns: 5_000 })) expect(unguarded(guarded(one))).toBe(one)
})

test("an apostrophe stays in a file that is no export", async () => {
  await using files = await openFiles()
  await files.imported("people", "id,name,balance,active\n1,'-',0,true\n", csv)
  expect((await files.db.in(people).get(1)).name).toBe("'-'")
})

test("an exported first cell that begins with a zero byte is not taken for UTF-16", async () => {
  await using files = await openFiles()
  const file = csvLines(
    [
      ["name", "id"],
      ["\0a", "1"]
    ],
    ","
  )
  expect(await files.imported("people", file, csv)).toBe(1)
  expect(await files.db.in(people).get(1)).toEqual({ id: 1, name: "\0a" })
})

test.each([
  ["1,234.5", 1234.5],
  ["1.234,5", 1234.5],
  ["1\u00a0234,5", 1234.5],
  ["-1'234.5", -1234.5],
  ["1,234,567", 1234567],
  ["1.234.567", 1234567],
  ["1 234", 1234],
  ["1,5", 1.5],
  ["0,123", 0.123],
  ["1234.567", 1234.567]
])("%s has one meaning, and needs no --decimal", async (cell, balance) => {
  await using files = await openFiles()
  for (const file of [`id;name;balance\n1;a;${cell}`, `id,name,balance\n1,a,"${cell}"`]) {
    expect(await files.imported("people", file, { ...csv, overwrite: true })).toBe(1)
    expect((await files.db.in(people).get(1)).balance).toBe(balance)
  }
})

test.each([
  ["1.234", "1.234,5"],
  ["2,5", "1.234"]
])("a file with %s and %s is refused, although commas delimit it", async (first, second) => {
  await using files = await openFiles()
  expect(await files.imported("people", `id,name,balance\n1,a,"${first}"\n2,b,"${second}"`, csv)).toContain(
    'line 3: column "balance": the decimal mark of "1.234" is ambiguous, because the file also has'
  )
})

test.each([
  ["comma", "1\u00a0234,5"],
  ["point", "1 234.5"],
  ["point", "1’234.5"]
] as const)("with a decimal %s, %s is a number", async (decimal, cell) => {
  await using files = await openFiles()
  await files.imported("people", `id;name;balance\n1;a;${cell}`, { ...csv, decimal })
  expect((await files.db.in(people).get(1)).balance).toBe(1234.5)
})

test.each([
  [undefined, '1,NULL,"\\N","NULL"', { name: "NULL", zip: "\\N", note: "NULL" }],
  ["\\N", "1,NULL,\\N,\\N", { name: "NULL", note: null }],
  ["NULL", '1,"NULL",\\N,NULL', { name: "NULL", zip: "\\N", note: null }],
  ["NA", "1,a,NA,NA", { name: "a", note: null }],
  ["\\N", "1,a,,", { name: "a", zip: "", note: "" }],
  ["none", "1,a,,", { name: "a" }],
  ["none", "1,none,\\N,NULL", { name: "none", zip: "\\N", note: "NULL" }]
])("with --null %s, the row %s has its missing values", async (nullMarker, row, fields) => {
  await using files = await openFiles()
  expect(await files.imported("people", `id,name,zip,note\n${row}`, { ...csv, nullMarker })).toBe(1)
  expect(await files.db.in(people).get(1)).toStrictEqual({ id: 1, ...fields })
})

test("--null changes no empty cell of an exported row or of a number", async () => {
  await using files = await openFiles()
  const file = "id,name,zip,balance,$version\n1,a,,,0\n2,b,,,"
  expect(await files.imported("people", file, { ...csv, nullMarker: "NULL" })).toBe(2)
  expect(await files.db.in(people).list().values()).toStrictEqual([
    { id: 1, name: "a" },
    { id: 2, name: "b", zip: "" }
  ])
})

test("the marker of --null is refused in a required field and in a key", async () => {
  await using files = await openFiles()
  const options = { ...csv, nullMarker: "NULL" }
  expect(await files.imported("people", "id,name\n1,NULL", options)).toEndWith("and the field is required")
  expect(await files.imported("texts", "$key,a\nNULL,b", options)).toEndWith("a part of the key is empty")
})

test("NULL is text in an exported row, also without its quotes, and in the CSV of a query", async () => {
  await using files = await openFiles()
  const query = csvLines(
    [
      ["id", "name", "note"],
      ["2", "b", "\\N"]
    ],
    ","
  )
  expect(await files.imported("people", "id,name,note,$version\n1,a,NULL,0", csv)).toBe(1)
  expect(await files.imported("people", query, csv)).toBe(1)
  expect((await files.db.in(people).list().values()).map(({ note }) => note)).toEqual(["NULL", "\\N"])
})

test("an unclosed quote is refused once its cell is too long for any value", async () => {
  await using files = await openFiles()
  // The chunks have an odd size, so some of them end between two quotes.
  const file = `id,name\n1,a\n2,"b\n${`${'""'.repeat(20)},${"c".repeat(40)}\n`.repeat(170_000)}`
  expect(await files.imported("people", file, csv, 65_537)).toBe(
    "1 stored; line 3: a quote is opened and not closed within 12 MiB"
  )
})

test("the cells of an export can be renamed to capitals, and emptied", async () => {
  await using files = await openFiles()
  await files.db.in(people).put([1], { id: 1, name: "Ada", zip: "007" })
  const text = (await files.exported("people", csv)).replace("id,name", "ID,Name").replace("Ada,007", ",")
  expect(await files.imported("people", text, { ...csv, overwrite: true })).toBe(1)
  expect(await files.db.in(people).get(1)).toStrictEqual({ id: 1, name: "" })
})
