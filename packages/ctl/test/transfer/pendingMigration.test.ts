import { expect, test } from "bun:test"
import { join } from "node:path"
import { openFiles } from "./files.ts"
import { newer, older } from "./pendingMigration.ts"

test("an import is refused until a migration of a unique field is converted, and then finds its duplicates", async () => {
  await using files = await openFiles()
  await files.db.in(older).put(7, { mail: "ADA" })
  const definition = `${join(import.meta.dir, "pendingMigration.ts")}#newer`
  await using source = await openFiles()
  await source.db.in(older).putMany(["new", "newer", "Ada"].map((mail, at) => [1_000 + at, { mail }]))
  const file = await source.exported("users")
  expect(await files.imported("users", file, { definition })).toContain("migration 1 may change it")
  await files.db.indexed(newer)
  expect(await files.imported("users", file, { definition })).toMatch(/^2 stored; .*the row \[7\] has the same mail/)
})
