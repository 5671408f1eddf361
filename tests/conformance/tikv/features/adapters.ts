/** The entries of the package that connect it to other libraries. */
import { deepEqual, equal, ok } from "node:assert/strict"
import { type ConnectOptions, collection } from "reefkv"
import { drizzleOf, tablesOf } from "reefkv/drizzle"
import { openSql } from "reefkv/sql"
import { z } from "zod"
import { Reader } from "../../../product/guide/Reader.ts"
import { connectOptionsOf } from "../clients.ts"
import type { Scenarios } from "./Scenario.ts"

/** The programs of adapters.md that print something, changed to connect to a cluster. Throws if one would not connect. */
export const adapterPrograms = async (endpoints: string, connect: ConnectOptions): Promise<Array<string>> => {
  const guide = await Bun.file(`${import.meta.dir}/../../../../docs/guide/adapters.md`).text()
  const programs = guide.match(/(?<=^```ts\n).*?(?=^```$)/gms)?.filter((text) => text.includes("// → ")) ?? []
  ok(programs.length > 0)
  return programs.map((program) => {
    const connecting = program
      .replace("await open()", `await (await import("reefkv")).connect("${endpoints}", ${JSON.stringify(connect)})`)
      .replace("reefkv({", `reefkv({ ...${JSON.stringify({ endpoints, connect })},`)
    ok(connecting !== program, `this program opens no database:\n${program}`)
    return connecting
  })
}

export const adapters: Scenarios = {
  "the programs of adapters.md": async ({ cluster }) => {
    await using reader = new Reader("adapters.md")
    for (const program of await adapterPrograms(cluster.address, connectOptionsOf(cluster))) {
      equal((await reader.runProgram(program)).trim(), program.match(/(?<=\/\/ → ).*/g)?.join("\n"))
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
