/** The drivers for keyv and unstorage, through these libraries. `runtimes/keyv.vitest.mjs` runs the test suite of keyv. */
import { describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Keyv } from "keyv"
import { createStorage } from "unstorage"
import { open } from "../src/index.ts"
import { keyvStore } from "../src/keyv.ts"
import driver from "../src/unstorage.ts"
import { virtualStore } from "./virtualStore.ts"

describe("keyv 6", () => {
  test("values, namespaces and iteration", async () => {
    await using db = await open()
    const store = keyvStore(db)
    const users = new Keyv({ store, namespace: "users" })
    const teams = new Keyv({ store: keyvStore(db), namespace: "teams" })
    await new Keyv({ store: keyvStore(db), namespace: "teams2" }).set("1", "of another namespace")
    await users.set("1", { name: "Ada", photo: new Uint8Array([1, 2]) })
    await teams.set("1", "red")
    expect(await users.get("1")).toMatchObject({ name: "Ada" })
    expect(await users.get(["1", "2"])).toHaveLength(2)
    expect(await Array.fromAsync(teams.iterator())).toEqual([["1", "red"]])
    await users.clear()
    expect([await users.get("1"), await teams.get("1")]).toEqual([undefined, "red"])
    expect([await teams.delete("1"), await teams.delete("1")]).toEqual([true, false])
  })

  test("deleteMany says of each key whether it existed", async () => {
    await using db = await open()
    const cache = new Keyv({ store: keyvStore(db) })
    await cache.set("a", 1)
    expect(await cache.deleteMany(["a", "absent"])).toEqual([true, false])
    expect(await cache.has("a")).toBe(false)
  })
})

describe("unstorage", () => {
  test("items, raw items and keys below a base", async () => {
    const storage = createStorage({ driver: driver() })
    await storage.setItem("users:1", { name: "Ada" })
    await storage.setItems([{ key: "users:2", value: "text" }])
    await storage.setItem("zero", 0)
    await storage.setItemRaw("photo", new Uint8Array([1, 2]))
    expect(await storage.getItem("users:1")).toEqual({ name: "Ada" })
    expect(await storage.getItem("zero")).toBe(0)
    expect(await storage.getItem("users:3")).toBeNull()
    expect(await storage.getItemRaw("photo")).toEqual(new Uint8Array([1, 2]))
    expect(await storage.getItems(["users:2", "none"])).toEqual([
      { key: "users:2", value: "text" },
      { key: "none", value: null }
    ])
    expect(await storage.getKeys()).toEqual(["photo", "users:1", "users:2", "zero"])
    expect(await storage.getKeys("users")).toEqual(["users:1", "users:2"])
    expect(await storage.getKeys(undefined, { maxDepth: 0 })).toEqual(["photo", "zero"])
    await storage.removeItem("zero")
    expect([await storage.hasItem("photo"), await storage.hasItem("zero")]).toEqual([true, false])
    await storage.clear()
    expect(await storage.getKeys()).toEqual([])
    await storage.dispose()
  })

  test("a raw item with the value null exists", async () => {
    await using db = await open()
    const storage = createStorage({ driver: driver({ database: db }) })
    await storage.setItemRaw("nothing", null)
    expect(await storage.hasItem("nothing")).toBe(true)
  })

  test("more items than one transaction deletes", async () => {
    await using db = await open()
    // unstorage 1.17 itself clears only whole drivers, also if the program names a base.
    const items = driver({ database: db })
    await items.setItems(Array.from({ length: 300 }, (_, i) => ({ key: `n:${i}`, value: "" })))
    await items.setItem("m", "stays")
    await items.clear("n:")
    expect(await items.getKeys()).toEqual(["m"])
  })

  test("the driver closes what it has opened, and opens it again", async () => {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-driver-"))
    try {
      const first = createStorage({ driver: driver({ directory }) })
      await first.setItem("kept", "yes")
      await first.dispose()
      const second = createStorage({ driver: driver({ directory }) })
      expect(await second.getItem("kept")).toBe("yes")
      await second.dispose()
    } finally {
      rmSync(directory, { recursive: true })
    }
  })

  test("an unknown option is refused, because the data would be in memory only", () => {
    expect(() => driver({ dir: "app.db" } as object)).toThrow("unknown option dir")
    expect(() => driver("app.db" as never)).toThrow("the options must be an object")
    // Nitro passes on the name of the driver.
    expect(driver({ driver: "reefkv/unstorage" } as object).name).toBe("reefkv")
  })

  test("two places for the data are refused", () =>
    expect(() => driver({ directory: "a", endpoints: "b" })).toThrow("not several of them"))
})

test("items expire after their TTL", async () => {
  await using world = await virtualStore()
  const db = world.process()
  const cache = new Keyv({ store: keyvStore(db) })
  const storage = createStorage({ driver: driver({ database: db, ttl: 600 }) })
  await cache.set("minute", "kept", 60_000)
  await storage.setItem("minute", "kept", { ttl: 60 })
  await storage.setItem("ten minutes", "kept")
  const values = async () => [
    await cache.get("minute"),
    await storage.getItem("minute"),
    await storage.getItem("ten minutes")
  ]
  expect(await values()).toEqual(["kept", "kept", "kept"])
  world.block(61_000)
  expect(await values()).toEqual([undefined, null, "kept"])
})

test.each([Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER])("an item with the TTL %d is stored", async (ttl) => {
  await using db = await open()
  const cache = keyvStore(db)
  const storage = createStorage({ driver: driver({ database: db }) })
  await cache.set("forever", "kept", ttl)
  await storage.setItem("forever", "kept", { ttl })
  expect([await cache.get<string>("forever"), await storage.getItem("forever")]).toEqual(["kept", "kept"])
})
