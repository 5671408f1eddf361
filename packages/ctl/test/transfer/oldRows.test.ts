/** An unedited export gives the same rows again, also those that today's schema would not store. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { openFiles } from "./files.ts"
import { samples } from "./oldRows.ts"

const stored = (name: string) => collection(name, { key: [Number], value: unchecked() })

describe.each(["csv", "jsonl"] as const)("an export as %s", (format) => {
  const options = { format, definition: join(import.meta.dir, "oldRows.ts"), overwrite: true }

  test.each(samples())("is imported unchanged: %s", async (name, _, rows) => {
    await using files = await openFiles()
    const table = files.db.in(stored(name))
    await table.putMany(rows.entries())
    expect(await files.imported(name, await files.exported(name, options), options)).toBe(rows.length)
    expect(await table.list().values()).toStrictEqual(rows)
  })

  test.each(["untidy", "converted"])("is checked after an edit: %s", async (name) => {
    await using files = await openFiles()
    await files.db.in(stored(name)).put(1, { name: "Ada", length: 3 })
    const text = (await files.exported(name, options)).replace("Ada", "Bob")
    expect(await files.imported(name, text, options)).toContain('name: the schema stores this text as "bob"')
  })

  test("is checked by a stricter definition", async () => {
    await using files = await openFiles()
    await files.db.in(stored("converted")).put(1, { name: "Ada", length: 3 })
    expect(await files.imported("stricter", await files.exported("converted", options), options)).toContain("length: ")
  })
})
