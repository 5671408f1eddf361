import { expect, test } from "bun:test"
import { join } from "node:path"
import { openFiles } from "./files.ts"
import { calls, older } from "./pendingMigration.ts"

test("an import reads the stored rows once for a unique field that a pending migration does not list", async () => {
  await using files = await openFiles()
  const rows = Array.from({ length: 300 }, (_, id) => [id, { mail: id === 7 ? "ADA" : `old${id}` }])
  await files.db.in(older).putMany(rows)
  const definition = `${join(import.meta.dir, "pendingMigration.ts")}#newer`
  await using source = await openFiles()
  await source.db.in(older).putMany(["new", "newer", "ada"].map((mail, at) => [1_000 + at, { mail }]))
  const outcome = await files.imported("users", await source.exported("users"), { definition })
  expect(outcome).toMatch(/^2 stored; .*the row \[7\] has the same mail/)
  expect(calls.up).toBe(299)
})

test("an import refuses the duplicate of an irregular row in one of its earlier batches", async () => {
  await using files = await openFiles()
  await files.db.in(older).putMany(Array.from({ length: 300 }, (_, id) => [id, { mail: `stored${id}` }]))
  const definition = `${join(import.meta.dir, "pendingMigration.ts")}#newer`
  await using source = await openFiles()
  const mails = ["ADA", ...Array.from({ length: 1_000 }, (_, id) => `new${id}`), "ada"]
  await source.db.in(older).putMany(mails.map((mail, at) => [1_000 + at, { mail }]))
  const outcome = await files.imported("users", await source.exported("users"), { definition })
  expect(outcome).toMatch(/^1001 stored; .*the row \[1000\] has the same mail/)
})
