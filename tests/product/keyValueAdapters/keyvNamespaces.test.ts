/** Each namespace of Keyv has exactly its own entries, whatever colons the keys and the namespaces contain. */
import { describe, expect, test } from "bun:test"
import { Keyv } from "keyv"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { keyvStore } from "../../../packages/reefkv/src/keyv.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { virtualStore } from "../virtualStore.ts"

const six = (db, namespace) => new Keyv({ store: keyvStore(db), namespace })

/** What Keyv 5 does with its store. */
const fiveOn = (store, namespace) => {
  Object.assign(store.on("error", String), { namespace })
  const full = (key) => `${namespace}:${key}`
  return {
    set: (key, value) => store.set(full(key), value),
    get: (key) => store.get(full(key)),
    getMany: (keys) => store.getMany(keys.map(full)),
    delete: (key) => store.delete(full(key)),
    clear: () => store.clear(),
    async *iterator() {
      for await (const [key, value] of store.iterator(namespace)) yield [key.slice(namespace.length + 1), value]
    }
  }
}
const five = (db, namespace) => fiveOn(keyvStore(db), namespace)

const keys = ["b", ":b", "::b", "a:b", "a::b", "b::c", "b:c", "c", "a::b::c", "a:::b"]
const listed = async (cache) => (await Array.fromAsync(cache.iterator())).sort()

test.each([
  ["6", six, [undefined, "a", "a:", "a:b", "a::b", ":"]],
  ["5", five, ["a", "a:", "a:b", "a::b", ":"]]
])("random calls of Keyv %s agree with a map for each namespace", async (_, keyvOf, namespaces) => {
  await using db = await open()
  const caches = namespaces.map((namespace) => ({ cache: keyvOf(db, namespace), model: new Map() }))
  let state = (seedOr(1) % 2_147_483_646) + 1
  const pick = (items) => {
    state = (state * 48_271) % 2_147_483_647
    return items[state % items.length]
  }
  for (let step = 0; step < 250; step++) {
    const [{ cache, model }, key] = [pick(caches), pick(keys)]
    const call = pick([...Array(14).fill("set"), "delete", "delete", "clear"])
    if (call === "set") await cache.set(key, model.set(key, step).get(key))
    else if (call === "delete") expect(await cache.delete(key)).toBe(model.delete(key))
    else await cache.clear().then(() => model.clear())
    const other = pick(caches)
    expect(await other.cache.getMany(keys)).toEqual(keys.map((one) => other.model.get(one)))
    expect(await listed(other.cache)).toEqual([...other.model].sort())
  }
  for (const { cache } of caches) await cache.clear()
  const owners = collection("keyv owners", { key: [String, String], value: unchecked() })
  expect(await db.in(owners).count()).toBe(0)
})

describe("an entry a::b of 0.13", () => {
  const rows = collection("keyv", { key: [String], value: unchecked() })
  const withOldEntry = async () => {
    const db = await open()
    await db.in(rows).put(["a::b"], JSON.stringify({ value: "old" }))
    return Object.assign([six(db), six(db, "a"), db], { [Symbol.asyncDispose]: () => db.close() })
  }

  test("has both meanings, and only the clear of a deletes it", async () => {
    await using opened = await withOldEntry()
    const [plain, named] = opened
    await named.set("other", 1)
    await plain.clear()
    expect([await plain.get("a::b"), await named.get("b")]).toEqual(["old", "old"])
    await named.clear()
    expect([await plain.get("a::b"), await named.get("b")]).toEqual([undefined, undefined])
  })

  test("is removed by a delete without a namespace", async () => {
    await using opened = await withOldEntry()
    expect([await opened[0].delete("a::b"), await opened[0].get("a::b")]).toEqual([true, undefined])
  })

  test("does not return after a newer value is cleared", async () => {
    await using opened = await withOldEntry()
    const [plain] = opened
    await plain.set("a::b", "new")
    expect(await plain.get("a::b")).toBe("new")
    await plain.clear()
    expect(await plain.get("a::b")).toBeUndefined()
  })

  test("is where a namespace writes, so that 0.13 reads it", async () => {
    await using opened = await withOldEntry()
    await opened[1].set("b", "new")
    expect(JSON.parse(await opened[2].in(rows).get("a::b"))).toEqual({ value: "new" })
  })
})

test("a mark and a value that is kept apart expire with their entries", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await six(db).set("a::b", 1, 60_000)
  await six(db, "a").setMany([{ key: "b", value: 2, ttl: 60_000 }])
  const owners = db.in(collection("keyv owners", { key: [String, String], value: unchecked() }))
  expect(await owners.list().keys()).toHaveLength(2)
  world.block(61_000)
  expect(await owners.list().keys()).toEqual([])
  expect(await six(db, "a").hasMany(["b"])).toEqual([false])
})

test("instances of Keyv 6 share a store only if they have one namespace", async () => {
  await using db = await open()
  for (const namespaces of [
    ["a", "b"],
    ["a", undefined],
    [undefined, "a"]
  ]) {
    const store = keyvStore(db)
    for (const namespace of namespaces) new Keyv({ store, namespace })
    await expect(store.set("k", "v")).rejects.toThrow("have the same store. Call keyvStore(db) for each Keyv")
  }
  const store = keyvStore(db)
  const [first, second] = [new Keyv({ store, namespace: "a" }), new Keyv({ store, namespace: "a" })]
  store.on("error", String)
  await first.set("k", "v")
  expect(await second.get("k")).toBe("v")

  const alone = six(db, "x")
  alone.namespace = "a"
  expect(await alone.get("k")).toBe("v")
})

test("a listener of the program does not count as another Keyv", async () => {
  await using db = await open()
  const cache = new Keyv({ store: keyvStore(db).on("error", String), namespace: "a" })
  expect([await cache.set("k", "v"), await cache.get("k")]).toEqual([true, "v"])

  const store = keyvStore(db, { collection: "five" }).on("error", String)
  const old = fiveOn(store, "a")
  store.on("error", String)
  await old.set("k", "v")
  await old.clear()
  expect(await old.get("k")).toBeUndefined()
})

test("instances of Keyv 5 that share a store keep their entries when another one is created", async () => {
  await using db = await open()
  const store = keyvStore(db)
  const caches = []
  for (const namespace of ["app:users", "app:posts", "app", "other"]) {
    const cache = fiveOn(store, namespace)
    caches.push(cache)
    await cache.set("k", namespace)
    for (const [at, one] of caches.entries()) {
      const expected = ["app:users", "app:posts", "app", "other"][at]
      expect([await one.get("k"), await one.getMany(["k"])]).toEqual([expected, [expected]])
    }
  }
  await caches[1].set("later", 1)
  expect(await listed(five(db, "app:posts"))).toEqual([
    ["k", "app:posts"],
    ["later", 1]
  ])
})

test("a store of Keyv 5 that is logged is not taken for one of Keyv 6", async () => {
  await using db = await open()
  const store = keyvStore(db)
  const cache = fiveOn(store, "a")
  await cache.set("k", "v")
  JSON.stringify(store)
  expect(await cache.get("k")).toBe("v")
})

test("an entry of 0.13 whose key is too long for a mark is read, deleted and cleared", async () => {
  await using db = await open()
  const rows = db.in(collection("keyv", { key: [String], value: unchecked() }))
  for (const namespace of ["a", "a:b"]) {
    const cache = five(db, namespace)
    const key = "user:".padEnd(4_078 - namespace.length, "x")
    for (const remove of [() => cache.delete(key), () => cache.clear()]) {
      await rows.put([`${namespace}:${key}`], "old")
      expect([await cache.get(key), await listed(cache)]).toEqual(["old", [[key, "old"]]])
      await remove()
      expect(await rows.count()).toBe(0)
    }
  }
})

test("a namespace of Keyv 5 leaves the entries that 0.13 wrote for a longer one", async () => {
  await using db = await open()
  await db.in(collection("keyv namespaces", { key: [String], value: unchecked() })).put(["a:b"], true)
  await db.in(collection("keyv", { key: [String], value: unchecked() })).put(["a:b:k"], "old")
  for (const outer of [five(db, "a"), six(db)]) {
    expect(await listed(outer)).toEqual([])
    await outer.clear()
  }
  expect(await listed(five(db, "a:b"))).toEqual([["k", "old"]])
})

describe("batches of Keyv 6", () => {
  const stored = (db) =>
    Promise.all([
      db
        .in(collection("keyv", { key: [String], value: unchecked() }))
        .list()
        .toArray(),
      db
        .in(collection("keyv owners", { key: [String, String], value: unchecked() }))
        .list()
        .toArray()
    ])

  test("store and delete the same rows as single calls, also with repeated keys", async () => {
    await using batched = await open()
    await using single = await open()
    const namespaces = [undefined, "a", "a::b"]
    for (const namespace of namespaces) {
      const entries = [...keys, "b"].map((key, at) => ({ key, value: `${namespace} ${at}` }))
      expect(await six(batched, namespace).setMany(entries)).toEqual(entries.map(() => true))
      for (const { key, value } of entries) await six(single, namespace).set(key, value)
      expect(await stored(batched)).toEqual(await stored(single))
    }
    for (const namespace of namespaces) {
      const deleted = [...keys.slice(1), "absent", "b:c", "a::b"]
      const results: Array<boolean> = []
      for (const key of deleted) results.push(await six(single, namespace).delete(key))
      expect(await six(batched, namespace).deleteMany(deleted)).toEqual(results)
      expect(await stored(batched)).toEqual(await stored(single))
    }
  })

  test("an entry that has expired already deletes the stored one", async () => {
    await using db = await open()
    const store = keyvStore(db)
    const cache = new Keyv({ store, namespace: "a" })
    await cache.set("b:c", 1)
    await store.setMany([{ key: "b:c", value: "old", expires: 1 }])
    expect(await stored(db)).toEqual([[], []])
  })

  test.each([
    { count: 600, bytes: 10, commits: 3 },
    { count: 6, bytes: 600_000, commits: 3 }
  ])("$count entries of $bytes bytes take $commits commits", async ({ bytes, commits, count }) => {
    await using world = await virtualStore()
    let begun = 0
    const transaction = (...given) => {
      begun++
      return world.store.transaction(...given)
    }
    const cache = six(world.process({}, { transaction }), undefined)
    await cache.set("first", 0)
    const entries = Array.from({ length: count }, (_, i) => ({ key: `k${i}`, value: "x".repeat(bytes) }))
    begun = 0
    await cache.setMany(entries)
    expect(begun).toBe(commits)
    expect(await cache.getMany(entries.map(({ key }) => key))).toEqual(entries.map(({ value }) => value))
  })
})
