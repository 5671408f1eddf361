import { expect, test } from "bun:test"
import { reefkvAdapter } from "../../../packages/reefkv/src/betterAuth.ts"
import { type Database, open } from "../../../packages/reefkv/src/index.ts"

const adapterOf = (db: Database, generateId: "serial" | "uuid") =>
  reefkvAdapter(db)({ advanced: { database: { generateId } } })
const user = (name: string) => ({ model: "user", data: { name, email: `${name}@example.org` } })

test("an id cannot change", async () => {
  await using db = await open()
  const adapter = adapterOf(db, "serial")
  await adapter.create(user("ada"))
  await expect(adapter.updateMany({ model: "user", where: [], update: { id: "7" } })).rejects.toThrow("cannot change")
  expect(await adapter.findMany({ model: "user" })).toMatchObject([{ id: "1" }])
})

test.each([
  ["serial", "uuid"],
  ["uuid", "serial"]
] as const)("a model with %s ids refuses %s ids", async (before, after) => {
  await using db = await open()
  await adapterOf(db, before).create(user("ada"))
  await expect(adapterOf(db, after).create(user("bob"))).rejects.toMatchObject({ reason: "other-shape" })
  expect(await adapterOf(db, before).findMany({ model: "user" })).toMatchObject([{ name: "ada" }])
})
