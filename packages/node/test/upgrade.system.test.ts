/**
 * Real processes open older data, and read and write it. `releases/<version>/` has one archive per engine: a scheduler and a
 * store that were killed. The data of each released commit is in tests/product/releases.
 */
import { describe, expect, test } from "bun:test"
import { readdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { connect } from "@reefkv/client"
import { directoryBytes } from "../src/testing/directoryBytes.ts"
import { flagArgs, makeWorkplace, quickStoreFlags, type Workplace } from "../src/testing/TestCluster.ts"

const releases = join(import.meta.dir, "releases")
const archives = readdirSync(releases).flatMap((release) =>
  readdirSync(join(releases, release)).map(
    (file) => [release, basename(file, ".tar.gz"), join(releases, release, file)] as const
  )
)

const unpack = (workplace: Workplace, archive: string) => {
  const { exitCode, stderr } = Bun.spawnSync(["tar", "xzf", archive, "-C", workplace.directory])
  if (exitCode !== 0) throw new Error(stderr.toString())
}

const start = (workplace: Workplace, engine: string, pd?: string) =>
  workplace.start(
    pd === undefined ? "scheduler" : "store",
    flagArgs({
      "server.addr": "127.0.0.1:0",
      "storage.engine": engine,
      "storage.data-dir": join(workplace.directory, pd === undefined ? "scheduler" : "store-1"),
      ...(pd === undefined ? {} : { ...quickStoreFlags, "pd.endpoints": pd, "storage.api-version": "v2" })
    })
  )

const listening = /listening on (\S+)/
const text = (value: Uint8Array | undefined) => (value === undefined ? undefined : Buffer.from(value).toString())

test("there is data of a release for each durable engine", () => {
  expect(new Set(archives.map(([, engine]) => engine))).toEqual(new Set(["sqlite", "rocksdb"]))
})

describe.each(archives)("data of release %s on %s", (_release, engine, archive) => {
  test("is read and written, also after another start", async () => {
    await using workplace = makeWorkplace()
    unpack(workplace, archive)
    const scheduler = start(workplace, engine)
    const [, pd = ""] = await scheduler.waitForLine(listening)
    for (const round of [1, 2]) {
      const store = start(workplace, engine, pd)
      await store.waitForLine(listening)
      const kv = await connect(pd, { apiVersion: "V2" })
      await kv.transaction(async (txn) => {
        const found = await Promise.all(["txn/0", "txn/1", "txn/39", "txn/long"].map((key) => txn.get(key)))
        expect(found.map(text)).toEqual([undefined, "second 1", "second 39", "x".repeat(400)])
        expect(text(await txn.get("new"))).toBe(round === 1 ? undefined : "1")
        txn.put("new", String(round))
      })
      expect(text(await kv.get("raw/0"))).toBeUndefined()
      expect(text(await kv.get("raw/39"))).toBe("raw 39")
      await kv.put("raw/new", "new")
      await kv.close()
      expect((await store.stop()).code).toBe(0)
    }
  }, 120_000)

  // A RocksDB directory has version 4 while it has a journal.
  const newest = engine === "rocksdb" ? 4 : 1
  test.each([
    ["9", `the data has format version 9, this program knows versions up to ${newest}; use the newer program`],
    [
      "0",
      `the data has format version 0, this program knows versions from 1 to ${newest}; start it once with a release in between`
    ]
  ])(
    "is refused with format version %s, and not changed",
    async (version, sentence) => {
      await using workplace = makeWorkplace()
      unpack(workplace, archive)
      const directory = join(workplace.directory, "store-1")
      writeFileSync(join(directory, "format"), version)
      const before = directoryBytes(directory)
      const { code, stderr } = await start(workplace, engine, "127.0.0.1:1").awaitEnd()
      expect([code, stderr]).toEqual([1, expect.stringContaining(sentence)])
      expect(directoryBytes(directory)).toEqual(before)
    },
    120_000
  )
})
