/** A directory that has lost the record with its id is refused as damaged, and not as another program's. */
import { Database } from "bun:sqlite"
import { expect, test } from "bun:test"
import { join } from "node:path"
import { directoryBytes, makeWorkplace } from "@reefkv/node/testing"
import { Effect } from "effect"
import { admitStore } from "../../../packages/core/src/index.ts"
import { WriteBatch } from "../../../packages/engine/src/index.ts"
import { peekSqlite } from "../../../packages/engine-sqlite/src/directory/peek.ts"
import { makeSqliteEngine } from "../../../packages/engine-sqlite/src/index.ts"
import { damageLeaf } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { admitScheduler } from "../../../packages/scheduler/src/index.ts"

const damage = "the disk has lost or damaged a write"

const makeWithout = async (directory: string, folder: string, cf, key: string) => {
  await (await open(directory)).close()
  expect(damageLeaf(join(directory, folder, "data.db"), cf, Buffer.from(key), "delete")).toBe(true)
}

test.each([
  ["store", "raft", "store/ident"],
  ["scheduler", "default", "scheduler/cluster-id"]
])("an embedded database whose %s has lost it", async (folder, cf, key) => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await makeWithout(directory, folder, cf, key)
  const before = directoryBytes(directory)
  await expect(open(directory)).rejects.toMatchObject({ code: "damaged", message: expect.stringContaining(damage) })
  expect(directoryBytes(directory)).toEqual(before)
})

const admissions = {
  store: (peek) => admitStore(peek, {}, {}, "V2"),
  scheduler: admitScheduler
}

test.each(["store", "scheduler"])("a %s that has lost all of its rows does not start as a new one", async (folder) => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await (await open(directory)).close()
  {
    using file = new Database(join(directory, folder, "data.db"))
    file.run("DELETE FROM blocks")
  }
  const admit = Effect.flatMap(peekSqlite(join(directory, folder), "engine"), admissions[folder])
  expect((await Effect.runPromise(Effect.flip(Effect.scoped(admit)))).message).toContain(damage)
})

test.each(["store", "scheduler"])("a %s whose file never had a row starts as a new one", async (folder) => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await Effect.runPromise(Effect.scoped(makeSqliteEngine({ directory })))
  const admit = Effect.flatMap(peekSqlite(directory, "engine"), admissions[folder])
  expect(await Effect.runPromise(Effect.isSuccess(Effect.scoped(admit)))).toBe(true)
})

test("a store of a cluster that has lost it", async () => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  await makeWithout(directory, "store", "raft", "store/ident")
  const admit = Effect.flatMap(peekSqlite(join(directory, "store"), "store"), (peek) => admitStore(peek, {}, {}, "V2"))
  expect((await Effect.runPromise(Effect.flip(Effect.scoped(admit)))).message).toContain(damage)
})

test("damage that is far from a missing record is not given as its cause", async () => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  const batch = new WriteBatch()
  for (let i = 10_000; i < 11_000; i++) batch.put("default", Buffer.from(`k${i}`), new Uint8Array(50))
  const fill = Effect.flatMap(makeSqliteEngine({ directory }), (engine) => engine.write(batch, { sync: true }))
  await Effect.runPromise(Effect.scoped(fill))
  expect(damageLeaf(join(directory, "data.db"), "default", Buffer.from("k10999"), "delete")).toBe(true)
  const get = (key: string) =>
    Effect.map(peekSqlite(directory, "engine"), (peek) => peek.get("default", Buffer.from(key))).pipe(
      Effect.scoped,
      Effect.runPromise
    )
  expect(await get("a")).toBeUndefined()
  await expect(get("k10999")).rejects.toThrow(damage)
})
