/** An import stores every field of a row, or names the field that it would lose. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { csvLines } from "../../src/transfer/writeCsv.ts"
import { openFiles } from "./files.ts"
import { addresses, all, events, samples } from "./unknownFields.ts"

const definition = join(import.meta.dir, "unknownFields.ts")

test.each(samples())("a dropped part is refused in every format: %s", async (name, good, bad, path) => {
  await using files = await openFiles()
  const options = { definition, keyFields: ["id"], overwrite: true }
  const objects = [good, bad].map((part, id) => JSON.stringify({ id, part }))
  const cells = [["id", "part"], ...[good, bad].map((part, id) => [String(id), JSON.stringify(part)])]
  const csv = { format: "csv", types: new Map([["part", "json"]]) }
  for (const [file, format] of [[objects.join("\n")], [`[${objects}]`], [csvLines(cells, ","), csv]]) {
    const result = await files.imported(name, file, { ...options, ...format })
    expect(result).toStartWith("1 stored; ")
    expect(result).toEndWith(`"part.${path}". Rename it, or add --ignore-unknown`)
  }
  expect(await files.imported(name, objects.join("\n"), { ...options, ignoreUnknown: true })).toBe(2)
  expect(await files.db.in(all[name]).count()).toBe(2)
})

test("the column of another variant must be empty", async () => {
  await using files = await openFiles()
  expect(await files.imported("events", "$key,t,a,b\n1,x,1,\n2,y,,2\n3,x,1,2", { definition, format: "csv" })).toBe(
    '2 stored; line 4: this variant of the union has no field "b". Rename it, or add --ignore-unknown'
  )
  expect(await files.db.in(events).list().values()).toEqual([
    { t: "x", a: 1 },
    { t: "y", b: 2 }
  ])
})

test("--type does not make a column known", async () => {
  await using files = await openFiles()
  const options = { definition, format: "csv", types: new Map([["c", "number"]]) } as const
  expect(await files.imported("events", "$key,t,a,c\n1,x,1,2", options)).toContain('the schema has no field "c"')
})

test("a row is checked before it has its generated id", async () => {
  await using files = await openFiles()
  expect(await files.imported("generated", '{"part":{"a":1}}\n{"part":{"a":1,"b":2}}', { definition })).toStartWith(
    '1 stored; line 2: the schema would drop "part.b"'
  )
})

test("--ignore-unknown leaves the input of a preprocessing function whole", async () => {
  await using files = await openFiles()
  const file = '{"id":1,"other":2,"home":{"zip":"007","floor":3}}'
  expect(await files.imported("addresses", file, { definition })).toEndWith("add --ignore-unknown")
  expect(await files.imported("addresses", file, { definition, ignoreUnknown: true })).toBe(1)
  expect(await files.db.in(addresses).get(1)).toEqual({ id: 1, home: { postcode: "007" } })
})
