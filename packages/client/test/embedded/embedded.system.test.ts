import { afterAll, describe, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { layerEmbedded, open } from "../../../embedded/src/clients/open.ts"
import { loseValues } from "../../../engine-sqlite/src/testingBlocks.ts"
import { RawClient } from "../../src/raw/RawClient.ts"
import { bytes } from "../FakeCluster.ts"
import { kvSuite } from "../kvSuite.ts"
import { valueAtOnce } from "../reads.ts"
import { serializableSuite } from "../serializableSuite.ts"
import { txnSuite } from "../txnSuite.ts"
import { watchSuite } from "../watchSuite.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-client-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
let directories = 0
const newDirectory = (): string => join(root, `d${++directories}`)
const nothing = () => Promise.resolve()

kvSuite("open, in memory", async () => ({ kv: await open(), cleanUp: nothing }))
txnSuite("open, in memory", async () => ({ kv: await open(), cleanUp: nothing }))
txnSuite("open, in a directory", async () => ({ kv: await open(newDirectory()), cleanUp: nothing }))
serializableSuite("open, in memory", async () => ({ kv: await open(), cleanUp: nothing }))
watchSuite("open, in memory", async () => ({ kv: await open(), cleanUp: nothing }))
watchSuite("open, in a directory", async () => ({ kv: await open(newDirectory()), cleanUp: nothing }))
kvSuite("open, in a directory", async () => ({ kv: await open(newDirectory()), cleanUp: nothing }))

describe("open", () => {
  test("a relative directory stays the same when the working directory changes", async () => {
    const [first, second] = [newDirectory(), newDirectory()]
    for (const directory of [first, second]) mkdirSync(directory)
    const before = process.cwd()
    try {
      process.chdir(first)
      const opening = open("app.db")
      process.chdir(second)
      await using kv = await opening
      await kv.put("a", "1")
    } finally {
      process.chdir(before)
    }
    expect([readdirSync(first), readdirSync(second)]).toEqual([["app.db"], []])
  })

  test("a store in memory does not look at the files of the working directory", async () => {
    const directory = newDirectory()
    mkdirSync(join(directory, "engine"), { recursive: true })
    const before = process.cwd()
    process.chdir(directory)
    await using kv = await open().finally(() => process.chdir(before))
    expect(await kv.get("a")).toBeUndefined()
  })

  test("a scan with the limit Infinity returns all entries", async () => {
    await using kv = await open()
    await kv.put("a", "1")
    await kv.transaction((txn) => txn.put("a", "1"))
    for (const reader of [kv, kv.snapshot()]) {
      expect(await Array.fromAsync(reader.scan({ limit: Number.POSITIVE_INFINITY }).strings())).toEqual([["a", "1"]])
    }
  })

  test("a scan continues after a key of the greatest length", async () => {
    await using kv = await open()
    const keys = Array.from({ length: 513 }, (_, i) => `${1_000 + i}`.padEnd(8_188, "k"))
    await kv.putMany(keys.map((key) => [key, ""]))
    await kv.transaction((txn) => {
      for (const key of keys) txn.put(key, "")
    })
    const counts = [kv, kv.snapshot()].map((reader) =>
      reader
        .scan()
        .toArray()
        .then(({ length }) => length, String)
    )
    expect(await Promise.all(counts)).toEqual([513, 513])
  })

  test("values that do not fit into one reply are read in smaller pages", async () => {
    await using kv = await open({ timeoutMs: 100_000 })
    const keys = Array.from({ length: 14 }, (_, i) => `k${i + 10}`)
    const value = new Uint8Array(5 * 1024 * 1024)
    for (const key of keys) {
      await kv.put(key, value)
      await kv.transaction((txn) => txn.put(key, value))
    }
    const lengths = keys.map(() => value.length)
    for (const reader of [kv, kv.snapshot()]) {
      expect((await reader.scan().toArray()).map(([, found]) => found.length)).toEqual(lengths)
      expect((await reader.getMany(keys)).map((found) => found?.length)).toEqual(lengths)
    }
  })

  test("a burst of large puts waits in order, and does not make the store busy", async () => {
    await using kv = await open({ timeoutMs: 100_000 })
    // Together they exceed the 128 MiB of writes from which a store answers that it is busy.
    const count = 140
    const value = new Uint8Array(1024 * 1024)
    let done = 0
    const puts = Array.from({ length: count }, () => kv.put("a", value).then(() => done++))
    const deleted = kv.delete("a")
    await kv.get("b")
    expect(done).toBeLessThan(count / 2)
    await Promise.all([...puts, deleted])
    expect(kv.client.stats().retries).toEqual({})
    expect(await kv.get("a")).toBeUndefined()
  }, 100_000)

  test("a transaction whose body outlasts its deadline writes nothing, and says so", async () => {
    await using kv = await open()
    const late = kv.transaction(
      (txn) => {
        txn.put("late", "1")
        for (const endMs = performance.now() + 3; performance.now() < endMs;);
      },
      { timeoutMs: 1 }
    )
    await expect(late).rejects.toMatchObject({
      reason: "deadline",
      message: expect.stringContaining("nothing was written")
    })
    expect(await kv.snapshot().get("late")).toBeUndefined()
  })

  test("of a burst of transactions the first ones commit before the last ones begin", async () => {
    await using kv = await open({ timeoutMs: 100_000 })
    const begun: Array<number> = []
    let begunAtFirstCommit = 0
    const put = async (i: number) => {
      await kv.transaction((txn) => {
        begun.push(i)
        txn.put(`k${i}`, "1")
      })
      begunAtFirstCommit ||= begun.length
    }
    const all = Array.from({ length: 3_000 }, (_, i) => i)
    const burst = Promise.all(all.map(put))
    expect(await kv.transaction(() => begun.length, { timeoutMs: 100_000 })).toBeLessThanOrEqual(256)
    await burst
    expect(begun).toEqual(all)
    expect(begunAtFirstCommit).toBeLessThan(all.length / 2)
  })

  test("transactions that wait for each other all begin, however many they are", async () => {
    await using kv = await open()
    const { promise, resolve } = Promise.withResolvers<number>()
    const count = 1_000
    let begun = 0
    const meet = () => {
      if (++begun === count) resolve(begun)
      return promise
    }
    expect(await Promise.all(Array.from({ length: count }, () => kv.transaction(meet)))).toEqual(
      Array(count).fill(count)
    )
  })

  test("a transaction has each commit limit once, however often it is given", async () => {
    await using kv = await open()
    let renewals = 0
    const renew = async () => {
      renewals++
      return 2n ** 63n
    }
    const limit = { timestamp: 1n, renew }
    await kv.transaction((txn) => {
      for (const key of ["a", "b", "c"]) {
        txn.limitCommit(limit)
        txn.put(key, "1")
      }
    })
    expect(renewals).toBe(1)
  })

  test("transactions in conflict at one key run again one after the other", async () => {
    await using kv = await open()
    const callers = 1_500
    let runs = 0
    const add = () =>
      kv.transaction(
        async (txn) => {
          runs++
          txn.put("hot", String(Number((await txn.getString("hot")) ?? 0) + 1))
        },
        { timeoutMs: 100_000 }
      )
    await Promise.all(Array.from({ length: callers }, add))
    expect(await kv.snapshot().getString("hot")).toBe(String(callers))
    // Two runs each, and some more if a turn takes very long.
    expect(runs).toBeLessThan(3 * callers)
  })

  test("data and regions exist after closing and opening again", async () => {
    const directory = newDirectory()
    {
      await using kv = await open(directory)
      await kv.putMany(Array.from({ length: 200 }, (_, i) => [`k${i + 100}`, `v${i}`] as const))
      await Effect.runPromise(kv.client.splitRegions(["k150", "k250"]))
      await kv.put("k299", "last")
    }
    await using kv = await open({ directory, engine: "sqlite" })
    expect((await kv.scan().toArray()).length).toBe(200)
    expect(await kv.getString("k299")).toBe("last")
    expect((await Effect.runPromise(kv.client.regions())).length).toBe(3)
    await kv.put("k150", "new")
    expect(await kv.getString("k150")).toBe("new")
  })

  test("two stores in memory share no data", async () => {
    await using one = await open()
    await using two = await open({ engine: "memory" })
    await one.put("a", "1")
    expect(await two.get("a")).toBeUndefined()
  })

  test("a directory that is opened twice is one store, which closes with the last user", async () => {
    const directory = newDirectory()
    const first = await open(directory)
    await using second = await open(directory)
    await first.put("a", "1")
    await first.close()
    expect(await second.get("a")).toEqual(bytes("1"))
  })

  test("a directory with parts of two stores is rejected", async () => {
    const [mine, other] = [newDirectory(), newDirectory()]
    await (await open(mine)).close()
    await (await open(other)).close()
    rmSync(join(mine, "store"), { recursive: true })
    renameSync(join(other, "store"), join(mine, "store"))
    await expect(open(mine)).rejects.toMatchObject({ reason: "refused" })
    await expect(open(mine)).rejects.toThrow("belongs to cluster")
  })

  describe("damaged files", () => {
    const damaged = async (key: string) => {
      const directory = newDirectory()
      const kv = await open(directory)
      await kv.put("a", "1")
      await kv.close()
      loseValues(join(directory, "store", "data.db"), key)
      return directory
    }

    test("a store whose only region is damaged is not opened", async () => {
      const directory = await damaged("apply")
      const error = await open(directory).catch((reason: unknown) => reason)
      expect(error).toMatchObject({ _tag: "KvError", reason: "refused", code: "damaged" })
      expect(String(error)).toContain(`cannot open the store in ${directory}: its data is damaged: `)
      expect(String(error)).toContain("its checksum does not match")
    })
  })

  test.each(["deleted", "replaced"])("calls fail after the directory of an open store was %s", async (how) => {
    const directory = newDirectory()
    const reported = Promise.withResolvers<string>()
    await using kv = await open({ directory, onDamage: reported.resolve })
    await kv.put("a", "1")
    rmSync(directory, { recursive: true })
    if (how === "replaced") {
      mkdirSync(join(directory, "store"), { recursive: true })
      writeFileSync(join(directory, "store", "data.db"), "")
    }
    const message = expect.stringContaining("was deleted, moved or replaced while the store was open")
    expect(await reported.promise).toEqual(message)
    await expect(kv.put("a", "2")).rejects.toMatchObject({ reason: "refused", message })
    await expect(kv.transaction((txn) => txn.put("a", "2"))).rejects.toMatchObject({ reason: "refused", message })
  })

  test("a file instead of a directory is rejected and not changed", async () => {
    const file = join(root, "file")
    writeFileSync(file, "mine")
    await expect(open(file)).rejects.toThrow("is a file")
    expect(await Bun.file(file).text()).toBe("mine")
  })

  test("the data directory of a store process is rejected and not changed", async () => {
    const directory = newDirectory()
    mkdirSync(directory)
    writeFileSync(join(directory, "data.db"), "")
    await expect(open(directory)).rejects.toMatchObject({ reason: "refused" })
    expect(readdirSync(directory)).toEqual(["data.db"])
  })

  test.each(["store/index.ts", "scheduler/jobs.ts", "store"])(
    "a project with %s is rejected and not changed",
    async (path) => {
      const directory = newDirectory()
      await Bun.write(join(directory, path), "mine")
      const before = readdirSync(directory, { recursive: true })
      await expect(open(directory)).rejects.toMatchObject({
        reason: "refused",
        message: expect.stringContaining("is not part of a store")
      })
      expect(readdirSync(directory, { recursive: true })).toEqual(before)
    }
  )

  test("a store is opened after a crash during its creation, and with other files beside its own", async () => {
    const directory = newDirectory()
    await Bun.write(join(directory, "store", "raft.lock"), "")
    mkdirSync(join(directory, "scheduler"))
    await (await open(directory)).close()
    for (const path of ["notes.txt", "store/notes.txt"]) await Bun.write(join(directory, path), "mine")
    await (await open(directory)).close()
  })

  test.each(["store", "scheduler"])("a store is opened after a full disk has left half a file in %s", async (part) => {
    const directory = newDirectory()
    await Bun.write(join(directory, part, "data.db.creating"), "half a file")
    await using kv = await open(directory)
    await kv.put("a", "1")
    expect(await kv.getString("a")).toBe("1")
  })

  test.each([
    ["memory engine", { engine: "memory" as const, directory: "x" }],
    ["needs a directory", { engine: "sqlite" as const }]
  ])("bad options: %s", async (message, options) => {
    await expect(open(options)).rejects.toMatchObject({ reason: "invalid-argument" })
    await expect(open(options)).rejects.toThrow(message)
  })

  test("a snapshot can read without a promise", async () => {
    const kv = await open()
    await kv.transaction((tx) => tx.put("a", "1"))
    const before = kv.snapshot()
    expect(valueAtOnce(before, "a")).toEqual({ value: bytes("1") })
    await kv.transaction((tx) => tx.put("a", "2"))
    expect([valueAtOnce(before, "a"), valueAtOnce(kv.snapshot(), "a")]).toEqual([
      { value: bytes("1") },
      { value: bytes("2") }
    ])
    await kv.close()
    expect(() => valueAtOnce(before, "a")).toThrow("the client is closed")
  })

  test("as a layer", () =>
    Effect.gen(function* () {
      const client = yield* RawClient
      yield* client.put("a", "1")
      expect(yield* client.get("a")).toEqual(bytes("1"))
    }).pipe(Effect.provide(layerEmbedded()), Effect.runPromise))

  test("a program that only connects does not load an engine", () => {
    const program = `
      import { connect } from "./src/index.ts"
      await connect("nowhere").catch(() => {})
      const loaded = [...Object.keys(require.cache), ...(globalThis.Loader?.registry?.keys?.() ?? [])]
      console.log(loaded.length > 0, loaded.filter((path) => /better-sqlite3|packages.(core|embedded|storage|scheduler|engine)/.test(path)).length)`
    const { stderr, stdout } = Bun.spawnSync(["bun", "-e", program], { cwd: join(import.meta.dir, "../..") })
    expect(stderr.toString()).toBe("")
    expect(stdout.toString().trim()).toBe("true 0")
  })
})
