/** The entries of the package that connect it to other libraries. */
import { deepEqual, equal, ok } from "node:assert/strict"
import { collection } from "reefkv"
import { drizzleOf, tablesOf } from "reefkv/drizzle"
import { openSql } from "reefkv/sql"
import { z } from "zod"
import { Reader } from "../../../product/guide/Reader.ts"
import { connectOptionsOf } from "../clients.ts"
import type { Scenarios } from "./Scenario.ts"

export const adapters: Scenarios = {
  "the programs of adapters.md": async ({ cluster }) => {
    await using reader = new Reader("adapters.md")
    const guide = await Bun.file(`${import.meta.dir}/../../../../docs/guide/adapters.md`).text()
    const programs = guide.match(/(?<=^```ts\n).*?(?=^```$)/gms)?.filter((text) => text.includes("// → ")) ?? []
    ok(programs.length > 0)
    const connecting = `(await import("reefkv")).connect("${cluster.address}", ${JSON.stringify(connectOptionsOf(cluster))})`
    for (const program of programs) {
      const onTikv = program
        .replace("await open()", `await ${connecting}`)
        .replace(
          "reefkv()",
          `reefkv(${JSON.stringify({ endpoints: cluster.address, connect: connectOptionsOf(cluster) })})`
        )
      ok(onTikv !== program, `this program opens no database:\n${program}`)
      equal((await reader.runProgram(onTikv)).trim(), program.match(/(?<=\/\/ → ).*/g)?.join("\n"))
    }
  },

  Drizzle: async ({ db, name, other }) => {
    const notes = collection(name, { key: [Number], value: z.object({ stars: z.int() }) })
    const schema = tablesOf({ notes })
    await using sql = openSql(db, [notes])
    for (const stars of [1, 2]) {
      await other.in(notes).put(1, { stars })
      deepEqual(await drizzleOf(sql, { schema }).select({ stars: schema.notes.stars }).from(schema.notes), [{ stars }])
    }
  }
}
