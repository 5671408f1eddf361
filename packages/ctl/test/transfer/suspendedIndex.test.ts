/** An import writes no duplicate while a unique index is not filled, or release 0.13 has left it suspended. */
import { expect, test } from "bun:test"
import { updateShape, withState } from "../../../database/src/collections/shapes/storedShape.ts"
import { embeddedLeaseMs } from "../../../database/src/database/leases.ts"
import { makeDatabase } from "../../../database/src/database/makeDatabase.ts"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { definition, openFiles } from "./files.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["mail"] })

const suspended = async () => {
  const files = await openFiles()
  await files.db.in(users).put([1], { mail: "ada" })
  await updateShape(files.db.raw, "users", (shape) => ({
    ...withState(shape, { field: "mail", unique: true }, "deletes"),
    suspended: ["mail"]
  }))
  return files
}

test("an import without a definition writes no duplicate", async () => {
  await using files = await suspended()
  const exported = await files.exported("users")
  expect(await files.imported("users", exported.replace("[1]", "[2]"))).toMatch(/^0 stored.*being built.*--definition/)
})

test.each([
  ["this release", '"migrations":0'],
  ["release 0.12", '"migrations":1000,"downgradingTo":0,"realMigrations":0']
])("an export by %s is imported into a new collection, whose index is then rebuilt", async (_, migrations) => {
  await using from = await suspended()
  await using to = await openFiles()
  const file = (await from.exported("users")).replace('"migrations":0', migrations)
  expect(file).toContain(migrations)
  expect(await to.imported("users", file)).toBe(1)
  await expect(to.db.in(users).insert([2], { mail: "ada" })).rejects.toMatchObject({ reason: "other-shape" })
  await to.db.indexed(users)
  expect(await to.db.checkIndexes(users)).toMatchObject({ entries: 1, faults: 0 })
})

test("an import with a definition fills a new unique index first, and refuses a dropped one", async () => {
  await using files = await openFiles()
  const plain = collection("users", { key: [Number], value: unchecked() })
  await files.db.in(plain).put([1], { mail: "ada" })
  const file = (await files.exported("users")).replace("[1]", "[2]")
  const options = { definition: `${definition}#uniqueUsers` }
  expect(await files.imported("users", file, options)).toMatch(/^0 stored.*has the same mail/)
  await files.db.dropIndex(plain, "mail")
  expect(await files.imported("users", file, options)).toMatch(/^0 stored.*dropped or not filled/)
})

test("an import without a definition writes no row behind the last dry run of a migration", async () => {
  await using files = await openFiles()
  await files.db.in(users).put([1], { mail: "ada" })
  const file = (await files.exported("users")).replace("[1]", "[2]").replace("ada", "ADA")
  let dryRuns = 0
  const fold = ({ mail }) => {
    dryRuns += 1
    return { mail: mail.toLowerCase() }
  }
  const newer = collection("users", { key: [Number], value: unchecked(), unique: ["mail"], migrations: [fold] })
  let imported: ReturnType<typeof files.imported> | undefined
  const transaction = async (...args) => {
    if (dryRuns === 2) imported ??= files.imported("users", file)
    await imported
    return files.store.transaction(...args)
  }
  const store = { ...files.store, close: async () => {}, transaction }
  await using db = makeDatabase(store, { leaseMs: embeddedLeaseMs, onEvent: () => {} })
  await db.indexed(newer)
  expect(await db.in(newer).list().values()).toEqual([{ mail: "ada" }])
  expect(await imported).toMatch(/^0 stored.*--definition/)
})

test("an import starts no conversion", async () => {
  await using files = await openFiles()
  await files.db.in(users).put([1], { mail: "ada" })
  const importing = files.imported("users", await files.exported("users"), { definition: `${definition}#indexedUsers` })
  expect(await importing).toContain("mail is unique, but migration 1 may change it")
  await files.db.in(users).put([2], { mail: "bob" })
})
