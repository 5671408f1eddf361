/** The embedded directories of every release open whole, and one that is refused stays as it is. make.ts wrote them. */
import { describe, expect, test } from "bun:test"
import { cpSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { embeddedEndpoint } from "@reefkv/backup"
import { RawClient } from "@reefkv/client"
import { layerEmbedded, makeEmbeddedClient, open } from "@reefkv/embedded"
import { directoryBytes } from "@reefkv/node/testing"
import { fenceSource } from "@reefkv/wire"
import { Effect } from "effect"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { archivesOf, hasTransactions, isOfNewestOr, pairsIn, unpack } from "./archives.ts"
import { expectAged } from "./expectAged.ts"
import { centurySeconds, definitions, rawPairs, txnPairs, users } from "./sample.ts"

const archives = archivesOf("embedded")
const defined = definitions(reefkv)

test.each(archives)("%s has all keys, takes writes, and has both after a restart", async (archive) => {
  using files = await unpack(archive)
  for (const isFirst of [true, false]) {
    await using kv = await open(join(files.directory, "store"))
    if (!isFirst) {
      expect(await kv.getString("new")).toBe("raw")
      expect(await kv.snapshot().getString("new")).toBe("txn")
      await kv.delete("new")
      await kv.transaction((txn) => txn.delete("new"))
    }
    expect(await pairsIn(kv)).toEqual(rawPairs)
    expect(await pairsIn(kv.snapshot())).toEqual(hasTransactions(archive) ? txnPairs : [])
    expect(await kv.getTtl("century")).toBeWithin(centurySeconds / 2, centurySeconds * 1.01)
    expect(await kv.getTtl("raw/000")).toBe(Number.POSITIVE_INFINITY)
    expect((await Effect.runPromise(kv.client.regions())).length).toBe(2)
    await kv.put("new", "raw", { ttlSeconds: 600 })
    await kv.transaction((txn) => txn.put("new", "txn"))
  }
})

test.each(archives.filter(hasTransactions))("%s has its rows, indexes, messages and counters", async (archive) => {
  using files = await unpack(archive)
  const added = { mail: "new@example.org", city: "Lima" }
  for (const isFirst of [true, false]) {
    await using db = await reefkv.open(join(files.directory, "store-collections"))
    const table = db.in(defined.users)
    const all = isFirst ? users : [...users, added]
    expect(await table.list().toArray()).toEqual(all.map((value, i) => [[i], value]))
    expect((await table.by("city", "Lima").toArray()).map(([, value]) => value)).toEqual(
      all.filter(({ city }) => city === "Lima")
    )
    await expect(table.put([99], users[3])).rejects.toMatchObject({ field: "mail" })
    expect(await db.in(defined.sessions).list().toArray()).toEqual([[["century", 2n], "stays"]])
    expect(await db.add(["visits"], 1n)).toBe(isFirst ? 43n : 44n)

    await db.in(defined.mail).send("last")
    const got: Array<unknown> = []
    const last = Promise.withResolvers<void>()
    const consumer = db.in(defined.mail).consume(({ value }) => {
      got.push(value)
      if (value === "last") last.resolve()
    })
    await last.promise
    await consumer.stop()
    expect(got).toEqual(isFirst ? ["first", "second", "last"] : ["last"])
    await table.put([users.length], added)
  }
})

test.each(archivesOf("aged"))(
  "%s, with merged regions and a file that has shrunk, has all its data",
  async (archive) => {
    using files = await unpack(archive)
    await using db = await reefkv.open(join(files.directory, "store"))
    expect(await pairsIn(db.raw)).toEqual(rawPairs)
    await expectAged(db, archive)
  }
)

test("a directory of the first release opens by each entrance, and takes collections beside its raw keys", async () => {
  using files = await unpack("306224a8/embedded-killed")
  const directory = join(files.directory, "store")
  const value = new TextEncoder().encode("value 007")
  const made = Effect.flatMap(makeEmbeddedClient({ directory }), ({ raw }) => raw.get("raw/007"))
  expect(await Effect.runPromise(Effect.scoped(made))).toEqual(value)
  const provided = RawClient.use((client) => client.put("in a family", "x", { columnFamily: "lock" }))
  await Effect.runPromise(Effect.provide(provided, layerEmbedded({ directory })))
  await using db = await reefkv.open(directory)
  await db.in(defined.users).put([1], users[1])
  expect(await db.in(defined.users).get(1)).toEqual(users[1])
  expect(await pairsIn(db.raw)).toEqual(rawPairs)
  expect(await db.raw.getString("in a family", { columnFamily: "lock" })).toBe("x")
})

test("the raw store of the first release checks the fence of a restore, which the other store has", async () => {
  using files = await unpack("306224a8/embedded-killed")
  const story = Effect.gen(function* () {
    const clients = yield* makeEmbeddedClient({ directory: join(files.directory, "store") })
    yield* (yield* embeddedEndpoint(clients, clients.embedded)).records.set("restorer", "current")
    const put = (text: string) => clients.raw.batchPut([["k", text]], { source: fenceSource("restorer", text) })
    yield* put("current")
    expect((yield* Effect.flip(put("replaced"))).message).toContain("has taken over")
  })
  await Effect.runPromise(Effect.scoped(story))
})

// 0.1 made this sample by one `put` into each column family. A store of API version V2 has only one family for raw keys,
// so `open` cannot merge the two stores of such a directory.
test("a directory of the first release keeps the same raw key apart in three column families", async () => {
  using files = await unpack("306224a8/families")
  await using kv = await open(join(files.directory, "store"))
  for (const columnFamily of ["default", "lock", "write"]) {
    expect(await kv.getString("key", { columnFamily })).toBe(`in ${columnFamily}`)
  }
})

const killed = archives.filter((name) => name.endsWith("killed"))

describe.each(sampleOf(killed, (name) => isOfNewestOr(name, "0.1", "0.2")))(
  "a refused open of %s changes no byte",
  (archive) => {
    const replace = (part: string) => async (directory: string) => {
      using other = await unpack(archive.replace("killed", "closed"))
      rmSync(join(directory, part), { recursive: true })
      cpSync(join(other.directory, "store", part), join(directory, part), { recursive: true })
    }
    test.each([
      ["a newer scheduler", (at) => writeFileSync(join(at, "scheduler/format"), "9"), "format version 9"],
      ["another engine", (at) => writeFileSync(join(at, "scheduler/engine"), "rocksdb"), 'engine "rocksdb"'],
      ["no scheduler", (at) => rmSync(join(at, "scheduler"), { recursive: true }), '"scheduler" is missing'],
      ["no store", (at) => rmSync(join(at, "store"), { recursive: true }), '"store" is missing'],
      ["no log", (at) => rmSync(join(at, "store/raft.db")), "raft.db is missing"],
      ["another scheduler", replace("scheduler"), "belongs to cluster"]
    ])("with %s", async (_, spoil, sentence) => {
      using files = await unpack(archive)
      const directory = join(files.directory, "store")
      await spoil(directory)
      const before = directoryBytes(directory)
      expect(await open(directory).catch((error) => error)).toMatchObject({
        reason: "refused",
        message: expect.stringContaining(sentence)
      })
      expect(directoryBytes(directory)).toEqual(before)
    })
  }
)
