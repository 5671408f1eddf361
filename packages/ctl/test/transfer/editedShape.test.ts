/** An import stores no shape that would make its collection unusable. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { collection } from "../../../reefkv/src/index.ts"
import { openFiles } from "./files.ts"

const users = collection("users", { key: [Number], value: z.object({ mail: z.string() }), index: ["mail"] })

test.each([
  ['"at":0', '"at":1'],
  ['"listed":["string"]', '"listed":"string"']
])("a list of types with %s changed to %s is refused", async (exported, edited) => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db.in(users).put(1, { mail: "ada" })
  const file = await from.exported("users")
  expect(await to.imported("users", file.replace(exported, edited))).toMatch(/^0 stored.*shape is not in the format/)
  expect(await to.imported("users", file)).toBe(1)
})
