import { expect, test } from "bun:test"
import { anything, people } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

const first = '{"id":1,"name":"}{\\"Zoë]","big":9007199254740993,"visits":[{"at":"2024-01-02"}],"active":true}'
const second = '{"id":2,"name":"b","balance":-0.1}'
const rows = [
  { id: 1, name: '}{"Zoë]', big: 9007199254740993n, visits: [{ at: new Date("2024-01-02") }], active: true },
  { id: 2, name: "b", balance: -0.1 }
]

test.each([
  ["on one line", `[${first},${second}]`],
  ["on many lines", `\ufeff\r\n [\r\n${first.replaceAll(",", " ,\r\n\t")}\r\n,\r\n ${second}\r\n]\r\n`],
  ["in pages", `[${first}][]\n[${second}]\n`]
])("an array %s gives its rows with all digits, wherever its chunks end", async (_, file) => {
  for (const chunkBytes of [1, 7, 4_096]) {
    await using files = await openFiles()
    expect(await files.imported("people", file, { definition }, chunkBytes)).toBe(2)
    expect(await files.db.in(people).list().values()).toStrictEqual(rows)
  }
})

test.each([
  [`[${first},{"id":2,}]`, /^1 stored; row 2: invalid JSON near line 1 /],
  [`[\r\n${first}\r\n${second}]`, /^1 stored; row 2: invalid JSON near line 3 /],
  [`[${first},null]`, /^1 stored; row 2: each element of the array must be a JSON object/],
  [`[[${first}]]`, /^0 stored; row 1: each element/],
  [`[${first},${second}`, /^2 stored; row 3: the file ends before the array is closed/],
  [`[${first}]\n${second}`, /^1 stored; row 2: line 2 has text after the end of the array/],
  [`[${first}]x`, /^1 stored; row 2: invalid JSON/],
  [`[${first},${first}]`, /^1 stored; row 2: .*--overwrite/],
  [`[${first.replace("big", "balance")}]`, /^0 stored; row 1: balance: .* more digits/]
])("the rows before the error in an array are stored (%#)", async (file, error) => {
  for (const chunkBytes of [1, 4_096]) {
    await using files = await openFiles()
    expect(await files.imported("people", file, { definition }, chunkBytes)).toMatch(error)
  }
})

test("an array continues at a row, and other files at a line", async () => {
  await using files = await openFiles()
  const file = `[${first},${second}]`
  expect(await files.imported("people", file, { definition, fromLine: 2 })).toContain("use --from-row")
  expect(await files.imported("people", first, { definition, fromRow: 2 })).toContain("use --from-line")
  expect(await files.imported("people", file, { definition, fromRow: 2 })).toBe(1)
  expect(await files.db.in(people).list().values()).toEqual(rows.slice(1))
})

test("a row of an array that never ends is refused at its limit", async () => {
  await using files = await openFiles()
  const file = Buffer.alloc(65 * 2 ** 20, " ").fill("[{", 0, 2)
  expect(await files.imported("people", file, { definition }, 2 ** 20)).toBe(
    "0 stored; row 1: the row is longer than 64 MiB"
  )
})

test.each([300, 760, 100_000])("a value of %d levels is refused with the limit in every format", async (depth) => {
  await using files = await openFiles()
  await files.db.indexed(people)
  const deep = `${"[".repeat(depth)}1234567890123456${"]".repeat(depth)}`
  const row = `{"id":1,"deep":${deep}}`
  const csv = { format: "csv", types: new Map([["deep", "json"]]) }
  for (const [file, options] of [[row], [`[${row}]`], [`id,deep\n1,${deep}`, csv]]) {
    expect(await files.imported("people", file, { keyFields: ["id"], ...options })).toContain("256 levels")
  }
})

test("the deepest value that can be stored is imported, and brackets in a text do not count", async () => {
  await using files = await openFiles()
  const key = ["a", 1, 1n, true, new Uint8Array()]
  let value: unknown = new RegExp(`"${"\\[".repeat(1_000)}`)
  for (let depth = 0; depth < 256; depth++) value = new Map([["[".repeat(10), value]])
  await files.db.in(anything).put(key, value)
  const line = await files.exported("anything")
  for (const file of [line, `[${line}]`]) expect(await files.imported("anything", file, { overwrite: true })).toBe(1)
  expect(await files.exported("anything")).toBe(line)
})
