/** The drivers for keyv and unstorage, through these libraries. `runtimes/keyv.vitest.mjs` runs the test suite of keyv. */
import { describe, expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Keyv } from "keyv"
import { createStorage } from "unstorage"
import { StoreReader } from "../../../packages/client/src/txn/reads/StoreReader.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { type KeyvStore, keyvStore } from "../../../packages/reefkv/src/keyv.ts"
import driver from "../../../packages/reefkv/src/unstorage.ts"
import { virtualStore } from "../virtualStore.ts"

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
    const storage = createStorage({ driver: driver({ collection: "items" }) })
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
    const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
    await storage.setItemRaw("nothing", null)
    expect(await storage.hasItem("nothing")).toBe(true)
  })

  test("more items than one transaction deletes", async () => {
    await using db = await open()
    // unstorage 1.17 itself clears only whole drivers, also if the program names a base.
    const items = driver({ database: db, collection: "items" })
    await items.setItems(Array.from({ length: 300 }, (_, i) => ({ key: `n:${i}`, value: "" })))
    await items.setItem("m", "stays")
    await items.clear("n:")
    expect(await items.getKeys()).toEqual(["m"])
  })

  test("the driver closes what it has opened, and opens it again", async () => {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-driver-"))
    try {
      const first = createStorage({ driver: driver({ directory, collection: "items" }) })
      await first.setItem("kept", "yes")
      await first.dispose()
      const second = createStorage({ driver: driver({ directory, collection: "items" }) })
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
    expect(driver({ driver: "reefkv/unstorage", collection: "items" } as object).name).toBe("reefkv")
  })

  test("two places for the data are refused", () =>
    expect(() => driver({ directory: "a", endpoints: "b", collection: "items" })).toThrow("takes only one of"))
})

test("items expire after their TTL", async () => {
  await using world = await virtualStore()
  const db = world.process()
  const cache = new Keyv({ store: keyvStore(db) })
  const storage = createStorage({ driver: driver({ database: db, collection: "items", ttl: 600 }) })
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

test("a negative TTL has expired already, and a TTL of 0 never expires", async () => {
  await using db = await open()
  const cache = keyvStore(db)
  const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
  const values = async () => [await cache.get("k"), await storage.getItem("k"), await storage.getItem("of many")]
  for (const [ttl, expected] of [
    [0, ["kept", "kept", "kept"]],
    [-1, [undefined, null, null]]
  ]) {
    await cache.set("k", "kept", ttl)
    await storage.setItem("k", "kept", { ttl })
    await storage.setItems([{ key: "of many", value: "kept" }], { ttl })
    expect(await values()).toEqual(expected)
  }
  expect(() => driver({ database: db, collection: "items", ttl: -1 })).toThrow("the option ttl is -1")
})

test.each([Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER])("an item with the TTL %d is stored", async (ttl) => {
  await using db = await open()
  const cache = keyvStore(db)
  const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
  await cache.set("forever", "kept", ttl)
  await storage.setItem("forever", "kept", { ttl })
  expect([await cache.get<string>("forever"), await storage.getItem("forever")]).toEqual(["kept", "kept"])
})

describe("clearing one cache leaves the others", () => {
  /** What the constructor of Keyv 5 does with its store. */
  const attach = (store: KeyvStore, namespace: string) => Object.assign(store.on("error", String), { namespace })

  test("one store for two namespaces of Keyv 5 is refused; one Keyv may change its namespace", async () => {
    await using db = await open()
    const shared = attach(attach(keyvStore(db), "pages"), "sessions")
    await shared.set("pages:k", "A")
    await shared.set("sessions:k", "B")
    await expect(shared.clear()).rejects.toThrow('"pages" and "sessions" have the same store. Call keyvStore(db)')
    expect(await Array.fromAsync(shared.iterator("sessions"))).toEqual([["sessions:k", "B"]])
    await Object.assign(attach(keyvStore(db), "keyv"), { namespace: "pages" }).clear()
    expect(await shared.getMany(["pages:k", "sessions:k"])).toEqual([undefined, "B"])
  })

  test("a namespace that begins with another one, and no namespace", async () => {
    await using db = await open()
    const [plain, named] = [new Keyv({ store: keyvStore(db) }), new Keyv({ store: keyvStore(db), namespace: "six" })]
    const [app, inner] = [attach(keyvStore(db), "app"), attach(keyvStore(db), "app:sessions")]
    await Promise.all([plain.set("a:b", 1), named.set("k", 2), app.set("app:k", 3), inner.set("app:sessions:k", 4)])
    await app.clear()
    await plain.clear()
    const values = [plain.get("a:b"), named.get("k"), app.get("app:k"), inner.get("app:sessions:k")]
    expect(await Promise.all(values)).toEqual([undefined, 2, undefined, 4])
  })

  test("two mounts of unstorage need collections of their own", async () => {
    await using database = await open()
    const storage = createStorage()
    for (const options of [
      undefined,
      { database },
      { database, collection: undefined },
      { database, collection: "" }
    ]) {
      expect(() => driver(options)).toThrow('without the option are in the collection "unstorage"')
    }
    for (const base of ["pages", "sessions"]) storage.mount(base, driver({ database, collection: base }))
    for (const base of ["pages", "sessions"]) await storage.setItem(`${base}:k`, base)
    await storage.clear("pages")
    expect([await storage.getItem("sessions:k"), await storage.getItem("pages:k")]).toEqual(["sessions", null])
  })
})

describe("mounts of one directory", () => {
  const inDirectory = () => {
    const root = mkdtempSync(join(tmpdir(), "reefkv-mounts-"))
    return { root, directory: join(root, "app.db"), [Symbol.dispose]: () => rmSync(root, { recursive: true }) }
  }

  test('the name "unstorage" finds the items that were stored without a name', async () => {
    using place = inDirectory()
    const { directory } = place
    {
      await using db = await open(directory)
      await db.in(collection("unstorage", { key: [String], value: unchecked() })).put(["order"], "paid")
    }
    const named = createStorage()
      .mount("data", driver({ directory, collection: "unstorage" }))
      .mount("cache", driver({ directory, collection: "cache" }))
    await named.setItem("cache:order", "cached")
    await named.clear("cache")
    expect(await named.getKeys()).toEqual(["data:order"])
    await named.dispose()
  })

  test("a namespace of Keyv is kept by the clear of a later program", async () => {
    using place = inDirectory()
    const keyvOf = (db, namespace) => Object.assign(keyvStore(db), { namespace })
    {
      await using db = await open(place.directory)
      await keyvOf(db, "app:sessions").set("app:sessions:k", "kept")
      await keyvOf(db, "app").set("app:k", "cleared")
    }
    await using db = await open(place.directory)
    await keyvOf(db, "app").clear()
    expect(await keyvOf(db, "app:sessions").getMany(["app:sessions:k", "app:k"])).toEqual(["kept", undefined])
  })
})

test("the drivers return text and bytes as they were", async () => {
  await using db = await open()
  const text = `\ufeff${"name;price\n".repeat(10)}`
  const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
  await storage.setItem("text", text)
  await storage.setItemRaw("bytes", Buffer.from(text))
  await keyvStore(db).set("text", text)
  expect(await storage.getItem<string>("text")).toBe(text)
  expect(String(await storage.getItemRaw("bytes"))).toBe(text)
  expect(await keyvStore(db).get<string>("text")).toBe(text)
})

test("clear reads its entries with a few requests, and not one by one", async () => {
  await using db = await open()
  const keys = Array.from({ length: 200 }, (_, i) => `user:${i}`)
  const cache = new Keyv({ store: keyvStore(db), namespace: "app" })
  const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
  await cache.setMany(keys.map((key) => ({ key, value: 1 })))
  await storage.setItems(keys.map((key) => ({ key, value: 1 })))
  using reads = spyOn(StoreReader.prototype, "read")
  await Promise.all([cache.clear(), storage.clear()])
  expect(reads.mock.calls.filter(([{ keys }]) => keys.length === 1).length).toBeLessThan(20)
  expect([await Array.fromAsync(cache.iterator()), await storage.getKeys()]).toEqual([[], []])
})
