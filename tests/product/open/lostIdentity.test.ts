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
import { open } from "../../../packages/reefkv/src/index.ts"
import { admitScheduler } from "../../../packages/scheduler/src/index.ts"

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
    for (const cf of ["default", "lock", "raft", "write"]) file.run(`DELETE FROM cf_${cf}`)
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
  await makeWithout(directory, "store", "cf_raft", "store/ident")
  const admit = Effect.flatMap(peekSqlite(join(directory, "store"), "store"), (peek) => admitStore(peek, {}, {}, "V2"))
  expect((await Effect.runPromise(Effect.flip(Effect.scoped(admit)))).message).toContain(damage)
})

test("damage that is far from a missing record is not given as its cause", async () => {
  await using workplace = makeWorkplace()
  const directory = join(workplace.directory, "data")
  const batch = new WriteBatch()
  for (let i = 10_000; i < 15_000; i++) batch.put("default", Buffer.from(`k${i}`), new Uint8Array(100))
  const fill = Effect.flatMap(makeSqliteEngine({ directory }), (engine) => engine.write(batch, { sync: true }))
  await Effect.runPromise(Effect.scoped(fill))
  {
    using file = new Database(join(directory, "data.db"))
    expect(file.run("DELETE FROM cf_default WHERE key = ?", [Buffer.from("k14999")]).changes).toBe(1)
  }
  const confirmAbsence = (key: string) =>
    Effect.map(peekSqlite(directory, "engine"), (peek) => {
      expect(peek.get("default", Buffer.from(key))).toBeUndefined()
      peek.confirmAbsences?.()
    }).pipe(Effect.scoped, Effect.runPromise)
  await confirmAbsence("a")
  await expect(confirmAbsence("k14999")).rejects.toThrow(damage)
})
