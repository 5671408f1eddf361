/** A directory that has lost the record with its id is refused as damaged, and not as another program's. */
import { Database } from "bun:sqlite"
import { expect, test } from "bun:test"
import { join } from "node:path"
import { directoryBytes, makeWorkplace } from "@reefkv/process/testing"
import { Effect } from "effect"
import { admitStore } from "../../../core/src/index.ts"
import { peekSqlite } from "../../../engine-sqlite/src/peek.ts"
import { open } from "../../src/index.ts"

const damage = "the disk has lost or damaged a write"

const makeWithout = async (directory: string, folder: string, table: string, key: string) => {
  await (await open(directory)).close()
  using file = new Database(join(directory, folder, "data.db"))
  expect(file.run(`DELETE FROM ${table} WHERE key = ?`, [Buffer.from(key)]).changes).toBe(1)
}

test.each([
  ["store", "cf_raft", "store/ident"],
  ["scheduler", "cf_default", "scheduler/cluster-id"]
])("an embedded database whose %s has lost it", async (folder, table, key) => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await makeWithout(directory, folder, table, key)
  const before = directoryBytes(directory)
  await expect(open(directory)).rejects.toThrow(damage)
  expect(directoryBytes(directory)).toEqual(before)
})

test("a store of a cluster that has lost it", async () => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await makeWithout(directory, "store", "cf_raft", "store/ident")
  const admit = Effect.flatMap(peekSqlite(join(directory, "store"), "store"), (peek) => admitStore(peek, {}, {}, "V2"))
  expect((await Effect.runPromise(Effect.flip(Effect.scoped(admit)))).message).toContain(damage)
})
