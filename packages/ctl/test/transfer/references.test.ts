import { expect, test } from "bun:test"
import { join } from "node:path"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { openFiles } from "./files.ts"
import { players, staff, teams } from "./related.ts"

const definition = join(import.meta.dir, "related.ts")
const bare = (name: string) => collection(name, { key: [Number], value: unchecked() })
const reasonOf = (call: Promise<unknown>) => call.catch((error) => error.reason)
const line = (name: string, id: number, value: object) =>
  `${JSON.stringify({ $row: name, key: [id], value, version: 0 })}\n`

test.each([
  ["without a definition", {}, line("players", 2, { team: 1 }) + line("players", 3, { team: 9 })],
  ["of exported rows", { definition }, line("players", 2, { team: 1 }) + line("players", 3, { team: 9 })],
  ["of plain values", { definition, keyFields: ["id"] }, '{"id":2,"team":1}\n{"id":3,"team":9}\n']
])("an import %s stops at the first orphan", async (_, options, file) => {
  await using to = await openFiles()
  await to.db.in(teams).put(1, {})
  await to.db.in(players).put(1, { team: 1 })
  expect(await to.imported("players", file, options)).toMatch(/^1 stored; line 2: .*teams\[9\].*parents before/)
  expect(await to.db.in(players).list().keys()).toEqual([[1], [2]])
})

test("no file carries half a reference into a copy", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  await from.db.in(teams).put(1, {})
  await from.db.in(players).put(1, { team: 1 })
  const [parents, children] = [await from.exported("teams"), await from.exported("players")]
  expect(parents + children).not.toContain("reference")
  // 0.9 exports all members of a shape.
  const older = JSON.parse(children)
  older.shape.references = [{ fields: ["team"], parent: "teams", isInKey: false, migrations: 0 }]
  expect(await to.imported("players", JSON.stringify(older))).toBe(1)
  expect(await to.imported("teams", parents)).toBe(1)
  await to.db.in(players).put(2, { team: null })
  expect(await reasonOf(to.db.in(teams).delete(1))).toBe("has-children")
})

test("a row can precede its parent by more than a batch, also in an import that is continued", async () => {
  await using to = await openFiles()
  const rows = Array.from({ length: 1_001 }, (_, id) => line("staff", id, id === 0 ? { boss: 1_001 } : {}))
  const file = `${rows.join("")}bad\n${line("staff", 1_001, { boss: 0 })}`
  expect(await to.imported("staff", file, { definition })).toMatch(/^1001 stored; line 1002/)
  expect(await to.imported("staff", file, { definition, fromLine: 1_003 })).toBe(1)
  expect(await reasonOf(to.db.in(bare("staff")).delete(1_001))).toBe("has-children")
})

test("orphans of a new self reference are reported at the end, and a stored one refuses them", async () => {
  await using to = await openFiles()
  expect(await to.imported("staff", line("staff", 1, { boss: 7 }), { definition })).toMatch(
    /^1 stored; missing parents after the last row: 1.*row \[1\] refers to staff\[7\]/
  )
  expect(await to.imported("staff", line("staff", 2, { boss: 7 }), { definition })).toMatch(/^0 stored; line 1/)
  expect(await to.imported("staff", line("staff", 2, { boss: 1 }), { definition })).toBe(1)
  expect(await to.db.in(staff).count()).toBe(2)
})
