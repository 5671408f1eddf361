import { expect, test } from "bun:test"
import { allIndexesOf, rowsOf, tuplesWith } from "@reefkv/database"
import * as fc from "fast-check"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { exportRows } from "../../src/transfer/index.ts"
import { anything, indexedUsers, newUsers, notes, oldUsers, people, prices, tickets } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

const storedBytes = (db: Database, name: string) =>
  db.raw
    .snapshot()
    .scan(tuplesWith(rowsOf(name)))
    .toArray()
const lines = (...values: ReadonlyArray<unknown>) => values.map((value) => JSON.stringify(value)).join("\n")

test("every value, key and expiry comes back with the same bytes", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  // A collection refuses dates that are so far away that their milliseconds would be lost.
  const date = fc.date({ min: new Date(-4e15), max: new Date(4e15) })
  const leaves = [fc.boolean(), fc.maxSafeInteger(), fc.double(), fc.string(), fc.constantFrom(null, undefined), date]
  const options = { values: leaves, withBigInt: true, withMap: true, withSet: true, withTypedArray: true }
  const key = fc.constantFrom("a", "$date", "$object", "$row", "toJSON", "constructor", "")
  const values = [
    ...(await fc.sample(fc.anything({ ...options, key, maxDepth: 3 }), { numRuns: 300 })).map((part) => ({ part })),
    [undefined, Number.NaN, -0, -Infinity, 2 ** 64, 1e21, new Date(Number.NaN), new Date(-1e14), /a+/gi],
    [Buffer.from("ab"), new ArrayBuffer(3), new Map([["__proto__", 1]]), "\ufeff\u2028\u001b"],
    { $date: "soon" },
    { $object: { $bigint: 1n } },
    null,
    ""
  ]
  for (const [i, value] of values.entries()) {
    const ttl = i % 2 === 0 ? { ttl: "1h" as const } : {}
    await from.db.in(anything).put(["é\n", i || -Infinity, 2n ** 70n, i > 9, Uint8Array.of(0, 255)], value, ttl)
  }
  expect(await to.imported("anything", await from.exported("anything"))).toBe(values.length)
  expect(await storedBytes(to.db, "anything")).toEqual(await storedBytes(from.db, "anything"))
  expect((await to.db.checkIndexes(anything)).faults).toBe(0)
})

test("an export leaves out a row that has expired and is not deleted yet", async () => {
  await using world = await virtualStore()
  const table = world.process().in(oldUsers)
  await table.put([1], { mail: "gone" }, { ttl: "1s" })
  await table.put([2], { mail: "alive" })
  world.block(1_100)
  const options = {
    collection: "users",
    format: "csv",
    definition: undefined,
    delimiter: ",",
    onProgress() {}
  } as const
  const texts = await Array.fromAsync(exportRows({ store: world.store, isEmbedded: true }, options))
  expect(texts).toEqual([
    expect.stringMatching(/^\$key,mail,\$version,"\$export /),
    expect.stringMatching(/^2,alive,0,.*$/)
  ])
})

test("an error keeps its class, cause and properties", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  const key: [string, number, bigint, boolean, Uint8Array] = ["", 0, 0n, true, new Uint8Array()]
  const error = Object.assign(new RangeError("no", { cause: 5n }), { status: 404 })
  await from.db.in(anything).put(key, error)
  await to.imported("anything", await from.exported("anything"))
  const read = await to.db.in(anything).get(key)
  expect(read).toBeInstanceOf(RangeError)
  expect(read).toMatchObject({ message: "no", cause: 5n, status: 404, stack: error.stack })
})

test("transforms run for plain rows, and exported ones are checked", async () => {
  await using files = await openFiles()
  expect(
    await files.imported("prices", lines({ sku: "a", name: "Tea", cents: 199.9 }), { definition, keyFields: ["sku"] })
  ).toBe(1)
  const text = await files.exported("prices", { definition })
  expect(await files.imported("prices", text, { definition, overwrite: true })).toBe(1)
  expect(await files.db.in(prices).get("a")).toEqual({ name: "Tea", cents: 200 })
  expect(await files.imported("prices", text.replace('"Tea"', "7"), { definition, overwrite: true })).toMatch(
    /^0 stored; line 1: name: .*expected string/
  )
})

test("rows keep their versions, and one that an index needs migrated asks for the definition", async () => {
  await using from = await openFiles()
  await using copy = await openFiles()
  await using indexed = await openFiles()
  await from.db.in(oldUsers).put([1], { mail: "a" })
  await from.db.in(newUsers).put([2], { email: "b" })
  const text = await from.exported("users")
  expect(await copy.imported("users", text)).toBe(2)
  expect(await storedBytes(copy.db, "users")).toEqual(await storedBytes(from.db, "users"))
  expect(await copy.imported("users", lines({ id: 3 }), { keyFields: ["id"] })).toMatch(/has migrations.*--definition/)

  await indexed.db.indexed(indexedUsers)
  expect(await indexed.imported("users", text)).toMatch(/line 1: the row has version 0.*--definition/)
  expect(await indexed.imported("users", text, { definition })).toMatch(/Choose one/)
  expect(await indexed.imported("users", text, { definition: `${definition}#indexedUsers` })).toBe(2)
  expect(await indexed.db.in(indexedUsers).getBy("email", "a")).toEqual([[1], { email: "a" }])
})

test("plain rows get the dates and bigints of the schema, with all digits", async () => {
  await using files = await openFiles()
  const line = '{"id":1,"name":"2024-01-02","big":9007199254740993,"visits":[{"at":"2024-01-02T03:00:00+01:00"}]}'
  expect(await files.imported("people", line, { definition })).toBe(1)
  expect(await files.db.in(people).get(1)).toEqual({
    id: 1,
    name: "2024-01-02",
    big: 9007199254740993n,
    visits: [{ at: new Date("2024-01-02T02:00:00Z") }]
  })
  expect(await files.imported("people", line.replace("big", "balance"), { definition })).toMatch(
    /balance: .* more digits/
  )
})

test.each([
  ["with", { definition }],
  ["without", { keyFields: ["id"] }]
])("%s a definition, a duplicate stops the import at its line, from where it continues", async (_, options) => {
  await using files = await openFiles()
  await files.db.indexed(people)
  const rows = Array.from({ length: 1_300 }, (_, id) => ({ id, name: `n${id}` }))
  const bad = lines(...rows.with(1_200, { id: 1_200, name: "n7" }), "no object")
  expect(await files.imported("people", bad, options)).toBe(
    "1200 stored; line 1201: people[1200]: the row [7] has the same name"
  )
  expect(await files.db.in(people).count()).toBe(1_200)
  expect(await files.imported("people", lines(...rows), options)).toMatch(/^0 stored; line 1: .*--overwrite/)
  expect(await files.imported("people", lines(...rows), { ...options, fromLine: 1_201 })).toBe(100)
  expect(await files.db.checkIndexes(people)).toMatchObject({ rows: 1_300, faults: 0 })
})

test("rows without an id get a generated one", async () => {
  await using files = await openFiles()
  const text = lines({ text: "a" }, { id: 7, text: "b" }, { text: "c" }, { text: "d" }, { text: "a" })
  expect(await files.imported("tickets", text, { definition })).toMatch(/^4 stored; line 5: .*same text/)
  expect((await files.db.in(tickets).list().toArray()).map(([[id]]) => id)).toEqual([1, 7, 8, 9])
  expect(await files.imported("notes", "id,text\n,a\nx,b", { definition, format: "csv" })).toBe(2)
  expect((await files.db.in(notes).list().toArray()).map(([[id]]) => id.length)).toEqual([36, 1])
})

test("what cannot be known or stored is refused with the way out", async () => {
  await using files = await openFiles()
  const row = { $row: "people", key: [1], value: { id: 1, name: "a" }, version: 0 }
  const imported = (value: unknown) => files.imported("people", lines(value), { definition })
  expect(await files.imported("people", lines(row))).toMatch(/no collection "people".*--definition/)
  expect(await files.imported("prices", "{}", { definition })).toMatch(/--key-fields/)
  expect(await imported("text")).toMatch(/one whole JSON object/)
  expect(await imported({ ...row, key: [2] })).toMatch(/id is 1, but it must equal/)
  expect(await imported({ ...row, key: ["1"] })).toMatch(/line 1: .*key|expected a number/)
  expect(await imported({ ...row, ttl: 5 })).toMatch(/no property "ttl"/)
  expect(await imported({ ...row, value: { $bigint: "x" } })).toMatch(/\$bigint cannot have/)
  expect(await imported({ ...row, expires: "2001-01-01T00:00:00Z" })).toBe(0)
  await files.db.in(queue("mails", { value: unchecked() })).send("hello")
  await expect(files.exported("mails")).rejects.toThrow("is a queue")
})

test("a collection that is created from an export has its indexes of every kind", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  const members = collection("members", {
    key: [Number],
    value: unchecked<{ name: string; tags: Array<string>; leftAt?: Date }>(),
    unique: [{ on: "name", ignoreCase: true }],
    index: ["tags[]", { on: "leftAt", nulls: true }, { on: ["name", "tags[]"], ignoreCaseIn: ["name"] }]
  })
  await from.db.in(members).put([1], { name: "Ada", tags: ["x"] })
  expect(await to.imported("members", await from.exported("members"))).toBe(1)
  expect(await to.imported("members", lines({ id: 2, name: "ADA" }), { keyFields: ["id"] })).toMatch(/same name/)
  const entries = ({ db }: typeof to) =>
    db.raw
      .snapshot()
      .scan(tuplesWith(allIndexesOf("members")))
      .toArray()
  expect(await entries(to)).toEqual(await entries(from))
  expect(await to.db.checkIndexes(members)).toMatchObject({ entries: 4, faults: 0 })
})

test("the id of an imported row is not generated after the row's deletion", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db.in(tickets).create({ id: 41, text: "moved" })
  expect(await to.imported("tickets", await from.exported("tickets"), { definition })).toBe(1)
  await to.db.in(tickets).delete(41)
  expect((await to.db.in(tickets).create({ text: "new" })).id).toBe(42)
})

test("a unique index that only the definition has is filled before the first row is checked", async () => {
  await using files = await openFiles()
  await files.db.in(collection("people", { key: [Number], value: unchecked() })).put([1], { id: 1, name: "Ada" })
  expect(await files.imported("people", lines({ id: 2, name: "Ada" }), { definition })).toMatch(
    /^0 stored; line 1: .*the row \[1\] has the same name/
  )
})

test("a field that the schema would strip stops the import, as an unknown column does", async () => {
  await using files = await openFiles()
  const text = lines({ id: 1, name: "Ada" }, { id: 2, name: "Bob", zpi: "007" })
  expect(await files.imported("people", text, { definition })).toBe(
    '1 stored; line 2: the schema has no field "zpi". Rename it, or add --ignore-unknown'
  )
  expect(await files.imported("people", text, { definition, fromLine: 2, ignoreUnknown: true })).toBe(1)
  expect(await files.db.in(people).get(2)).toEqual({ id: 2, name: "Bob" })
})
