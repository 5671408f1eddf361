/** Release 0.4 lists no gaps, and has left rows out of indexes. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { join } from "node:path"
import { z } from "zod"
import { collection, type Database } from "../../src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const release = "8d504068"
const item = z.object({ item: z.string() })
const value = item.extend({ state: z.string().default("open") })
const older = collection("orders", { key: [Number], value: item })
const newer = collection("orders", { key: [Number], value, index: ["state"] })

describe.skipIf(!hasCommit(release))(`a program of ${release}`, () => {
  let world: VirtualStore
  let old: Database
  beforeEach(async () => {
    const { makeDatabase } = await import(join(await checkoutOf(release), "packages/reefkv/src/Database.ts"))
    world = await virtualStore()
    old = makeDatabase(
      { ...world.store, close: async () => {} },
      { leaseMs: 100, onEvent: () => {}, clock: world.clock }
    )
    await old.in(older).put([1], { item: "tea" })
  }, 120_000)
  afterEach(async () => {
    await old.close()
    await world.close()
  })
  const search = async () => {
    const events: Array<string> = []
    const db = world.process({ onEvent: ({ type }) => events.push(type) })
    return [await db.in(newer).by("state", "open").count(), ...events]
  }

  test("writes rows without a default, which searches find before and after the upgrade", async () => {
    const db = world.process()
    await db.indexed(newer)
    await old.in(older).putMany([1, 2].map((id) => [[id], { item: "pot" }]))
    expect(await search()).toEqual([2, "index-unused"])
    await db.upgrade(newer)
    expect(await search()).toEqual([2])
  })

  test("has left rows out of an index, which the first write adds", async () => {
    await old.indexed(newer)
    await old.in(older).put([2], { item: "pot" })
    await world.process().in(newer).put([3], { item: "cup" })
    await world.clock.pause(1_000)
    expect(await search()).toEqual([3])
  })

  test("has left a row out and let a duplicate in, which the check finds", async () => {
    const unique = collection("orders", { key: [Number], value, unique: [["state", "item"]] })
    await old.indexed(unique)
    await old.in(older).put([2], { item: "tea" })
    await old.in(older).put([3], { item: "pot" })
    const db = world.process()
    expect((await db.checkIndexes(unique)).examples).toMatchObject([
      { type: "duplicate", key: [2] },
      { type: "missing", key: [3] }
    ])
    expect(await db.checkIndexes(unique, { repair: true })).toMatchObject({ faults: 2, repaired: 1 })
    expect((await old.in(unique).getBy(["state", "item"], ["open", "pot"]))?.[0]).toEqual([3])
  })
})
