/** An export and an import give the same rows and ids, in every format, with or without a definition on either side. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import type { Database } from "../../../reefkv/src/index.ts"
import { openFiles } from "./files.ts"
import { anyFields, anyValues, oldParcels, orders, parcels, texts } from "./roundTrip.ts"

const module = join(import.meta.dir, "roundTrip.ts")
const numRuns = ciOrHunt(2, 4)

const text = fc.oneof(
  fc.constantFrom("", " ", "NULL", "\\N", "null", "007", "1.234", "true", '"a"', "[1]", "2024-01-02", "=1", "'=1"),
  fc.string({ unit: fc.constantFrom(..."a1 \"',;|\t\r\n\0\\=-$é😀\ufeff\x1a"), maxLength: 5 })
)
const number = fc.oneof(fc.constantFrom(1.234, 1e21, 2 ** 64), fc.double({ noNaN: true, noDefaultInfinity: true }))
const date = fc.date({ min: new Date(-4e15), max: new Date(4e15), noInvalidDate: true })
const bytes = fc.uint8Array({ maxLength: 3 })
const name = fc.oneof(
  fc.constantFrom("a", "A", "$key", "$version", "$export", "$export {}", "$date", "constructor", "NULL"),
  text
)
const leaves = [text, number, date, bytes, bytes.map((one) => Buffer.from(one)), fc.boolean(), fc.bigInt()]
// The keys are texts, because `expect` cannot compare maps that have equal objects as keys.
const map = fc.array(fc.tuple(text, fc.oneof(...leaves)), { maxLength: 2 }).map((pairs) => new Map(pairs))
const set = fc.array(text, { maxLength: 2 }).map((parts) => new Set(parts))
const part = fc.anything({
  values: [...leaves, map, set, fc.constantFrom(null, undefined, Number.NaN, -0, -Infinity)],
  key: name,
  maxDepth: 1,
  maxKeys: 3
})
const some = <A>(one: fc.Arbitrary<A>) => fc.array(one, { maxLength: 5 })
const plain = { noNullPrototype: true }

const order = fc.record(
  {
    name: text,
    note: fc.option(text),
    code: fc.option(fc.oneof(text, number)),
    price: number,
    big: fc.bigInt(),
    isPaid: fc.boolean(),
    at: date,
    lines: some(fc.record({ sku: text, at: fc.option(date) }, plain))
  },
  { requiredKeys: ["name", "code"], ...plain }
)
const parcel = fc.record({ zip: fc.nat(), note: text }, { requiredKeys: ["zip"], ...plain })

const putAll = (definition) => (db: Database, rows) => db.in(definition).putMany(new Map(rows))

/** Each collection with its random contents, and the function that stores them. */
const collections = [
  [texts, some(fc.tuple(text, text)), putAll(texts)],
  [
    anyValues,
    some(
      fc.tuple(
        fc.tuple(text, fc.integer(), fc.bigInt(), fc.boolean(), bytes),
        part.map((one) => one ?? null)
      )
    ),
    putAll(anyValues)
  ],
  [anyFields, some(fc.tuple(fc.nat(), fc.dictionary(name, part, { maxKeys: 3, ...plain }))), putAll(anyFields)],
  [
    orders,
    some(fc.tuple(order, fc.boolean())),
    async (db: Database, rows) => {
      for (const [value, isDeleted] of rows) {
        const { id } = await db.in(orders).create(value)
        if (isDeleted) await db.in(orders).delete(id)
      }
    }
  ],
  [
    parcels,
    fc.tuple(some(parcel), some(text)),
    async (db: Database, [old, cities]) => {
      await db.in(oldParcels()).putMany(old.entries())
      await db.in(parcels).putMany(cities.map((city, i) => [100 + i, { zip: "007", city }]))
    }
  ]
]

const formats = {
  jsonl: { format: "jsonl" },
  array: { format: "jsonl" },
  csv: { format: "csv" },
  tsv: { format: "csv", delimiter: "\t" }
} as const

/** Returns the rows, and the id that follows once they are deleted. */
const contentsOf = async (db: Database, definition) => {
  const rows = await db.in(definition).list().toArray()
  if (definition !== orders) return { rows }
  await db.in(orders).deleteMany(rows.map(([key]) => key))
  return { rows, nextId: (await db.in(orders).create({ name: "", code: null })).id }
}

/** Exports the collection in the given formats, and compares each copy with the source. */
const checkCopies = async (definition, fill: (db: Database) => Promise<unknown>, ways = Object.keys(formats)) => {
  await using from = await openFiles()
  await fill(from.db)
  await from.db.indexed(definition)
  const files: Array<readonly [string, string]> = []
  for (const way of ways) {
    for (const source of [module, undefined]) {
      const file = await from.exported(definition.name, { ...formats[way], definition: source })
      files.push([way, way === "array" ? `[${file.trim().replaceAll("\n", ",")}]` : file])
    }
  }
  const expected = await contentsOf(from.db, definition)
  for (const [way, file] of files) {
    for (const target of [module, undefined]) {
      await using to = await openFiles()
      const { format } = formats[way]
      // CSV does not describe the collection.
      if (format === "csv" && target === undefined) await to.db.indexed(definition)
      const stored = await to.imported(definition.name, file, { format, definition: target })
      const copy = { file, target, stored, ...(await contentsOf(to.db, definition)) }
      expect(copy).toStrictEqual({ file, target, stored: expected.rows.length, ...expected })
    }
  }
}

describe("a copy equals its source", () => {
  for (const [definition, contents, fill] of collections) {
    test(definition.name, async () => {
      // Each copy opens a database, so a run takes only one variant of JSON and one of CSV.
      const ways = fc.tuple(fc.constantFrom("jsonl", "array"), fc.constantFrom("csv", "tsv"))
      const property = fc.asyncProperty(contents, ways, (rows, chosen) =>
        checkCopies(definition, (db) => fill(db, rows), chosen)
      )
      await fc.assert(property, { numRuns })
    })
  }

  test("if a text is empty", () =>
    checkCopies(texts, (db) => db.in(texts).putMany(Object.entries({ a: "", b: "dark" }))))

  test("if a field is a Buffer in only some rows", async () => {
    await using from = await openFiles()
    const rows = [Buffer.from([1]), new Uint8Array([2]), Buffer.from([3])].map((a) => ({ a, b: Buffer.from(a) }))
    await from.db.in(anyFields).putMany(rows.entries())
    await using to = await openFiles()
    const options = { format: "csv", definition: module } as const
    expect(await to.imported("anyFields", await from.exported("anyFields", options), options)).toBe(3)
    // `expect` takes a Buffer and a Uint8Array with the same bytes for equal.
    const withClasses = (all) => all.map((row) => [row, Object.values(row).map(Buffer.isBuffer)])
    expect(withClasses(await to.db.in(anyFields).list().values())).toEqual(withClasses(rows))
  })

  test("if every row with a serial id was deleted", () =>
    checkCopies(orders, async (db) => {
      await db.in(orders).delete((await db.in(orders).create({ name: "", code: null })).id)
    }))
})
