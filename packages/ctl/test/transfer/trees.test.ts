/** Imports into a collection whose reference to "self" is stored already. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { openFiles } from "./files.ts"
import { staff } from "./related.ts"

const definition = join(import.meta.dir, "related.ts")
/** The second row fills a batch. */
const fileWith = (boss: number) =>
  [{}, { boss, text: "x".repeat(2 ** 20) }, {}, { boss: 1 }]
    .map((value, id) => `${JSON.stringify({ $row: "staff", key: [id], value, version: 0 })}\n`)
    .join("")

test.each([{}, { definition }])("an exported row can have its parent in a later batch, case %#", async (options) => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  expect(await to.imported("staff", fileWith(9), options)).toMatch(/^1 stored; line 2: .*staff\[9\]/)
  expect(await to.imported("staff", fileWith(3), { ...options, fromLine: 2 })).toBe(3)
})

test("the advice for plain values works", async () => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  const file = `{"id":1,"boss":2,"text":"${"x".repeat(2 ** 20)}"}\n{"id":2,"boss":1}\n`
  const options = { definition, keyFields: ["id"] }
  expect(await to.imported("staff", file, options)).toMatch(/^0 stored.*db.dropReference.*--definition/)
  const bare = collection("staff", { key: [Number], value: unchecked() })
  await to.db.dropReference(bare, "boss")
  expect(await to.imported("staff", file, options)).toBe(2)
  expect(await to.imported("staff", '{"id":3,"boss":9}\n', options)).toMatch(/^0 stored; line 1/)
})

const exported = (id: number, boss?: number) =>
  JSON.stringify({ $row: "staff", key: [id], value: { boss }, version: 0 })

test.each([
  ["bad syntax", '{"$row":', /first correct this: line 3: .*JSON/],
  ["a repeated key", exported(0), /first correct this: staff\[0\].*--overwrite/],
  ["an orphan", exported(2, 9), /first correct this: staff\[2\].*staff\[9\]/]
])("the error names %s between a row and its parent", async (_, bad, cause) => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  const file = (third: string) => [exported(0), exported(1, 3), third, exported(3)].join("\n")
  const answer = await to.imported("staff", file(bad))
  expect(answer).toStartWith("1 stored; line 2: ")
  expect(answer).toMatch(cause)
  expect(await to.imported("staff", file(exported(2)), { fromLine: 2 })).toBe(3)
})

test("the error names a single orphan once", async () => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  expect(await to.imported("staff", `${exported(0)}\n${exported(1, 9)}`)).toEndWith("restores the reference")
})

test("a refused batch is not tried again for each further row", async () => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  const further = Array.from({ length: 10 }, (_, i) => exported(4 + i))
  // Each attempt reports its first line.
  const lines: Array<number> = []
  await to.imported("staff", fileWith(13) + further.join("\n"), { onProgress: ({ nextLine }) => lines.push(nextLine) })
  expect(lines).toEqual([1, 1, 15])
})

test("the error names the line of a parent that the schema rejects", async () => {
  await using to = await openFiles()
  await to.db.indexed(staff)
  const options = { definition: join(import.meta.dir, "checkedTree.ts") }
  const answer = await to.imported("staff", `${exported(0, 1)}\n${exported(1, 0.5)}`, options)
  expect(answer).toMatch(/^0 stored; line 1: .*first correct this: line 2: boss/)
})
