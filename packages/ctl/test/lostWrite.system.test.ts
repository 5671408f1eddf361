/** A page of a real SQLite file gets its older content back, as if the disk had lost the write. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { open } from "@reefkv/embedded"
import { Engine, verifyRows, WriteBatch } from "@reefkv/engine"
import { layerStoppedStore } from "@reefkv/node"
import { awaitCondition, awaitReplicated, startCluster, storeEvents } from "@reefkv/node/testing"
import { Effect } from "effect"
import { huntTest } from "../../../scripts/sample.ts"
import { leafWith, loseWrite } from "../../engine-sqlite/src/testingBlocks.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-lost-write-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const losePage = (path: string, earlier: Buffer, text: string): void =>
  writeFileSync(path, loseWrite(readFileSync(path), earlier, text))

/** Writes a raw value of a stopped store again, through its engine. */
const replaceText = (directory: string, key: string, from: string, to: string) =>
  Effect.gen(function* () {
    const engine = yield* Engine
    const value = Buffer.from(engine.latest.get("raw", Buffer.from(key))!)
    value.write(to, value.indexOf(from))
    yield* engine.write(new WriteBatch().put("raw", Buffer.from(key), value), { sync: true })
  }).pipe(Effect.provide(layerStoppedStore(directory)), Effect.runPromise)

const inspect = (directory: string, key: string) =>
  Effect.gen(function* () {
    const engine = yield* Engine
    const value = Buffer.from(engine.latest.get("raw", Buffer.from(key)) ?? []).toString()
    return { value, mismatches: (yield* verifyRows(engine)).length }
  }).pipe(Effect.provide(layerStoppedStore(directory)), Effect.runPromise)

huntTest(
  "a replica with an outdated page is halted after the start, and rebuilt on the same store",
  async () => {
    await using cluster = await startCluster({
      stores: 3,
      engine: "sqlite",
      storeFlags: { "raftstore.scrub-interval": "0ms" }
    })
    const pd = cluster.scheduler.address
    const store = cluster.stores[2]!
    const file = join(store.directory, "data.db")
    {
      await using kv = await connect(pd)
      await kv.put("city/delft", "later value")
    }
    await awaitReplicated(cluster.stores)
    await store.stop()
    await replaceText(store.directory, "city/delft", "later", "first")
    const earlier = readFileSync(file)
    await replaceText(store.directory, "city/delft", "first", "later")
    losePage(file, earlier, "later value")

    await store.restart()
    await awaitCondition(
      "a new replica",
      async () => (await storeEvents(store.statusAddress, "snapshotsApplied")) > 0 || undefined
    )
    await awaitReplicated(cluster.stores)
    expect(await storeEvents(store.statusAddress, "peersDamaged")).toBe(1)
    await store.stop()
    expect(await inspect(store.directory, "city/delft")).toEqual({
      value: expect.stringContaining("later value"),
      mismatches: 0
    })
  },
  240_000
)

test("a read that meets a misplaced page halts only the replica of its region, and the store repairs its file", async () => {
  await using cluster = await startCluster({
    stores: 3,
    engine: "sqlite",
    storeFlags: { "raftstore.scrub-interval": "50ms" }
  })
  const store = cluster.stores[2]!
  const file = join(store.directory, "data.db")
  const keys = Array.from({ length: 1_000 }, (_, i) => `city/${String(i).padStart(4, "0")}`)
  await awaitReplicated(cluster.stores)
  {
    await using kv = await connect(cluster.scheduler.address)
    await kv.putMany(keys.map((key) => [key, "a value"]))
    // The bad leaf lies within the second region.
    await Effect.runPromise(kv.client.splitRegions(["city/0300"]))
  }
  await awaitReplicated(cluster.stores)
  await store.stop()
  const bytes = readFileSync(file)
  leafWith(bytes, "city/0800").set(leafWith(bytes, "city/0010"))
  writeFileSync(file, bytes)
  const { ino } = statSync(file)

  await store.restart()
  await awaitCondition(
    "a new replica",
    async () => (await storeEvents(store.statusAddress, "snapshotsApplied")) > 0 || undefined
  )
  await awaitReplicated(cluster.stores)
  await awaitCondition("the new file", () => statSync(file).ino !== ino || undefined)
  expect(await storeEvents(store.statusAddress, "peersDamaged")).toBe(1)
  await store.stop()
  expect(await inspect(store.directory, "city/0800")).toEqual({
    value: expect.stringContaining("a value"),
    mismatches: 0
  })
}, 240_000)

/** Returns the directory of an embedded database in which the leaf with `text` is outdated. */
const withLostWrite = async (part: "store" | "scheduler", text: string): Promise<string> => {
  const directory = join(root, part)
  const file = join(directory, part, "data.db")
  const write = async (value: string) => {
    await using kv = await open({ directory })
    await kv.put("city/delft", value)
  }
  await write("first value")
  const earlier = readFileSync(file)
  await write("later value")
  losePage(file, earlier, text)
  return directory
}
const advice = "the store has no other replica, so restore a backup"

test("an embedded database reports an outdated page of its store without a call, and keeps serving", async () => {
  const directory = await withLostWrite("store", "later value")
  const reports: Array<string> = []
  await using kv = await open({ directory, onDamage: (message) => reports.push(message) })
  await awaitCondition("the report", async () => reports[0])
  expect(reports[0]).toContain("do not match their checksums")
  expect(reports[0]).toContain(advice)
  await kv.transaction((txn) => txn.put("city/gouda", "Gouda"))
  expect(reports).toHaveLength(1)
}, 120_000)

test("an embedded database does not start with outdated records of its scheduler", async () => {
  const directory = await withLostWrite("scheduler", "scheduler/tso-window")
  const error = await open({ directory }).catch((reason: unknown) => reason)
  expect(error).toMatchObject({ code: "damaged", message: expect.stringContaining(advice) })
}, 120_000)
