/** Generated ids and `load` on a simulated cluster. */
import { expect, test } from "bun:test"
import { collection, type Database, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"

const notes = collection("notes", { key: [String], keyFields: ["id"], generate: "uuidv7", value: unchecked() })
const orders = collection("orders", { key: [Number], keyFields: ["id"], generate: "serial", value: unchecked() })

test("the seed repeats the UUIDs, and processes share the serial ids without a gap", async () => {
  const work = async (db: Database) => {
    await db.in(notes).create({})
    await Promise.all([1, 2, 3].map(() => db.transaction((tx) => tx.in(orders).create({}))))
  }
  const runs: Array<unknown> = []
  const check = async (db: Database) => {
    await db.in(orders).load([{ id: 7 }])
    expect(await db.in(orders).create({})).toEqual({ id: 8 })
    expect(await db.in(orders).count()).toBe(8)
    runs.push(await db.in(notes).list().toArray())
  }
  const options = { isolation: "serializable" } as const
  for (const seed of [1, 1])
    await simulate({ processes: { ada: work, bob: work }, check, faults: false, options, seed })
  expect(runs[0]).toHaveLength(2)
  expect(runs[1]).toEqual(runs[0])
}, 120_000)

test("the writes of lists on a cluster give each row to one process", async () => {
  const tasks = collection("tasks", { key: [Number], value: unchecked<{ owner: string }>(), index: ["owner"] })
  const take = (owner: string) => async (db: Database) => {
    for (const id of [1, 2, 3]) await db.in(tasks).upsert([id], (task) => task ?? { owner: "" })
    await db.add(["taken"], BigInt(await db.in(tasks).by("owner", "", { limit: 2 }).patch({ owner })))
  }
  const check = async (db: Database) => {
    const { rows, total } = await db.in(tasks).byAny("owner", ["ada", "bob"], { offset: 1 }).page({ total: true })
    expect([rows.length, total, await db.total(["taken"])]).toEqual([2, 3, 3n])
    const taken = db.in(tasks).find({}, { anyOf: { owner: ["ada", "bob"] }, offset: 1 })
    expect(await taken.page({ total: true })).toMatchObject({ rows, total })
  }
  await simulate({ processes: { ada: take("ada"), bob: take("bob") }, check, faults: false, seed: 1 })
}, 120_000)
