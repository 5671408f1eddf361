/** A CSV export states its types once, in the header of `$export`. Release 0.14 stated them in each row. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { lastId, rows } from "./earlierExports.ts"
import { openFiles } from "./files.ts"
import { anyFields, orders, texts } from "./roundTrip.ts"

const collections = { anyFields, orders, texts }
const module = join(import.meta.dir, "roundTrip.ts")
const samples = join(import.meta.dir, "exports-0.14")

const expectImported = async (name, file, definition) => {
  await using files = await openFiles()
  await files.db.indexed(collections[name])
  expect(await files.imported(name, file, { format: "csv", definition })).toBe(rows[name].length)
  expect(await files.db.in(collections[name]).list().values()).toStrictEqual(rows[name].map(([, value]) => value))
  if (name === "orders") expect((await files.db.in(orders).create({ name: "", code: null })).id).toBe(lastId + 1)
  return await files.exported(name, { format: "csv", definition })
}

test.each(readdirSync(samples))(
  "%s of release 0.14 imports exactly, and so does a new export of its rows",
  async (file) => {
    const [name] = file.split(/[-.]/)
    for (const definition of [module, undefined]) {
      const again = await expectImported(name, readFileSync(join(samples, file)), definition)
      if (name !== "orders") await expectImported(name, again, definition)
    }
  }
)

const exportOrders = async (files) => {
  await files.db.in(orders).createMany(["007", "8", "9"].map((name) => ({ name, code: null, note: "a" })))
  return (await files.exported("orders", { format: "csv", definition: module })).trimEnd().split("\n")
}

test("rows have no notes, and keep their types when others are sorted, deleted or edited", async () => {
  await using from = await openFiles()
  const [header, first, second] = await exportOrders(from)
  expect(first).toMatch(/^1,007,a,,false,0,.*,$/)
  await using to = await openFiles()
  await to.db.indexed(orders)
  const file = [header, second.replace(",a,", ",,"), first].join("\n")
  expect(await to.imported("orders", file, { format: "csv", definition: module })).toBe(2)
  expect(await to.db.in(orders).list().values()).toStrictEqual([
    { id: 1, name: "007", note: "a", code: null, isPaid: false },
    { id: 2, name: "8", code: null, isPaid: false }
  ])
  expect((await to.db.in(orders).create({ name: "", code: null })).id).toBe(4)
})

test("a header that a spreadsheet has cut off is refused", async () => {
  await using files = await openFiles()
  const [header, first] = await exportOrders(files)
  expect(await files.imported("orders", `${header.slice(0, -20)}"\n${first}`, { format: "csv" })).toStartWith(
    "0 stored; line 1: the header of the column $export was changed or cut off"
  )
})
