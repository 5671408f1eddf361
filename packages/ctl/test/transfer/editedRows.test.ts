/** An import runs `onWrite` for the rows that were edited after the export, and for no other exported row. */
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test"
import { parse } from "csv-parse/sync"
import { stringify } from "csv-stringify/sync"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { editedFieldsOf } from "../../src/transfer/convertedParts.ts"
import { treeIn } from "../../src/transfer/fieldTypes.ts"
import { fromTagged } from "../../src/transfer/taggedJson.ts"
import { anyProducts, keyedProducts, newStock, oldStock, products } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

let files: Awaited<ReturnType<typeof openFiles>>
let printing: ReturnType<typeof spyOn>
beforeEach(async () => {
  files = await openFiles()
  printing = spyOn(process, "emitWarning").mockImplementation(() => {})
})
afterEach(() => {
  printing.mockRestore()
  return files.db.close()
})

const rows = [
  { name: "rum", cents: 1.5, note: null, size: { w: 2, at: new Date(5) } },
  { name: "tea", cents: 450, isNew: true, note: "=two\nlines" }
]
const fill = (table = products) => files.db.in(table).putMany(rows.map((row) => [[row.name], row]))
const revisions = async (table = products) => (await files.db.in(table).list().values()).map((row) => row.revision)

describe.each(["csv", "jsonl"] as const)("%s", (format) => {
  const options = { format, definition, overwrite: true }

  test.each([products, keyedProducts])("only the edited row of $name gets a new revision", async (table) => {
    await fill(table)
    const text = await files.exported(table.name, options)
    await files.db.in(table).patch(["tea"], { cents: 460 })
    expect(await files.imported(table.name, text.replace(/\b450\b/, "990"), options)).toBe(2)
    expect(await revisions(table)).toEqual([1, 3])
    expect(await files.imported(table.name, text.replace(/\btea\b/g, "gin"), options)).toBe(2)
    expect(await files.db.in(table).get("gin")).toMatchObject({ cents: 450, revision: 1 })
    expect(await files.imported(table.name, text.replace(/\b450\b/, "-1"), options)).toMatch(
      /^1 stored; line \d: no negative price/
    )
    expect(printing).not.toHaveBeenCalled()
  })

  test("an edited key counts, and a value of any kind is recognised", async () => {
    const stored = files.db.in(collection("anyProducts", { key: [Uint8Array], value: unchecked() }))
    const values = [{ $row: 1, $$row: undefined, bytes: Buffer.from("a") }, "", new Map([[1n, -0]]), { $date: "x" }]
    await stored.putMany(values.map((value, i) => [[Uint8Array.of(i, 0, 0)], value]))
    const text = await files.exported(anyProducts.name, options)
    expect(await files.imported(anyProducts.name, text.replace(/\bAQAA\b/, "CQAA"), options)).toBe(4)
    expect(await stored.list().values()).toEqual([...values, [""]])
  })

  test("a file without digests is stored as it is, with one warning", async () => {
    const stored = files.db.in(collection("stock", { key: [Number], value: unchecked() }))
    await stored.putMany([1, 2].map((n) => [[n], { n }]))
    const text = await files.exported("stock", { format })
    expect(await files.imported("stock", text, { ...options, definition: `${definition}#oldStock` })).toBe(2)
    expect(printing.mock.calls).toEqual([[expect.stringMatching(/stock: the row in line \d has no digest/)]])
  })
})

const jsonl = { definition, overwrite: true }

test("an edited row keeps its undeclared field if onWrite rebuilds the value", async () => {
  const stored = files.db.in(collection("revised", { key: [Number], value: unchecked() }))
  await stored.put(1, { revision: 5, plan: "paid" })
  const text = await files.exported("revised", { definition })
  expect(await files.imported("revised", text.replace("paid", "free"), jsonl)).toBe(1)
  expect(await stored.get(1)).toEqual({ revision: 6, plan: "free" })
})

test("onWrite gets an edited row of an older version in its newest form, and an earlier row with the same key", async () => {
  await files.db.in(oldStock).put([1], { n: 5 })
  const text = await files.exported("stock", { definition: `${definition}#oldStock` })
  const edits = [6, 7].map((n) => text.replace('"n":5', `"n":${n}`)).join("")
  expect(await files.imported("stock", edits, { ...jsonl, definition: `${definition}#newStock` })).toBe(2)
  expect(await files.db.in(oldStock).get(1)).toEqual({ n: 7 })
  expect(await files.db.in(newStock).get(1)).toEqual({ count: 7, before: 6 })
})

test("an import without the definition warns of an edited row", async () => {
  await fill()
  const text = await files.exported("products", jsonl)
  await files.imported("products", text, { overwrite: true })
  expect(printing).not.toHaveBeenCalled()
  await files.imported("products", text.replaceAll('"cents":', '"cents":1'), { overwrite: true })
  expect(printing.mock.calls).toEqual([[expect.stringContaining("Add --definition")]])
})

test("a file that a spreadsheet or a formatter has saved is not edited", async () => {
  await fill()
  const before = await files.db.in(products).list().values()
  const csv = await files.exported("products", { ...jsonl, format: "csv" })
  const records: Array<Array<string>> = parse(csv)
  const cellOf = (cell: string) => ({ true: "TRUE", "1.5": "1,50" })[cell] ?? cell
  const saved = stringify(
    records.map((cells) => cells.map(cellOf).reverse()),
    { delimiter: ";", record_delimiter: "\r\n", quoted_match: /\n/, bom: true }
  )
  for (const [text, decimal] of [
    [saved, "comma"],
    [csv.replaceAll("\n", "\r\n"), undefined]
  ] as const) {
    expect(await files.imported("products", text, { ...jsonl, format: "csv", decimal })).toBe(2)
  }
  const reversed = (_: string, part: unknown) =>
    part?.constructor === Object ? Object.fromEntries(Object.entries(part).reverse()) : part
  const lines = (await files.exported("products", jsonl)).trim().split("\n")
  const text = `\ufeff${lines.map((line) => JSON.stringify(JSON.parse(line, reversed))).join("\r\n")}`
  expect(await files.imported("products", text, jsonl)).toBe(2)
  expect(await files.db.in(products).list().values()).toEqual(before)
  expect(printing).not.toHaveBeenCalled()
})

test("the order of fields within an array's elements is no edit, but the order of the elements is", async () => {
  const table = files.db.in(anyProducts)
  await table.put([Uint8Array.of(1)], { sizes: [{ w: 1, h: 2 }, { w: 3 }] })
  const line = JSON.parse(await files.exported(anyProducts.name, jsonl))
  // This `onWrite` wraps its value in an array.
  const storedAfter = async (sizes: unknown) => {
    await files.imported(anyProducts.name, JSON.stringify({ ...line, value: [{ sizes }] }), jsonl)
    return table.get([Uint8Array.of(1)])
  }
  const sizes = [{ h: 2, w: 1 }, { w: 3 }]
  expect(await storedAfter(sizes)).toEqual([{ sizes }])
  expect(await storedAfter(sizes.toReversed())).toEqual([[{ sizes: sizes.toReversed() }]])
})

test("to a reader that knows only the digests of fields, the row's digest is an unchanged absent field", async () => {
  await fill()
  const [line = ""] = (await files.exported("products", jsonl)).split("\n")
  const { digests, value, ...others } = JSON.parse(line)
  expect([Object.keys(digests), Object.keys(others)]).toEqual([
    ["size", "$row"],
    ["$row", "key", "version", "shape"]
  ])
  expect(editedFieldsOf(treeIn(products), fromTagged(value), digests)).toEqual([])
})
