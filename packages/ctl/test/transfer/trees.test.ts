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
