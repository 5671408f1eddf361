/** The codes of errors, as a program receives them. Those that need a cluster or a node are tested with these. */
import { afterAll, describe, expect, test } from "bun:test"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Worker } from "node:worker_threads"
import { open as openBytes } from "@reefkv/embedded"
import { damageLeaf, loseValues, storedRows } from "../../packages/engine-sqlite/src/testingBlocks.ts"
import { collection, KvError, open, unchecked } from "../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-codes-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const newPath = () => join(mkdtempSync(join(root, "test-")), "data")
const rows = collection("rows", { key: [Number], value: unchecked() })

const causeOf = (call: Promise<unknown>) =>
  call.then(
    () => "no error",
    (error) => (error instanceof KvError ? [error.reason, error.code] : error)
  )

/** A store answers old reads until it has deleted their versions. It works on that for a moment at each close. */
const collectedTimestamp = async (directory: string) => {
  const first = await open({ directory, historyMs: 0 })
  await first.in(rows).put([1], "old")
  const timestamp = await first.snapshot().timestamp()
  await first.in(rows).put([1], "new").finally(first.close)
  for (let runs = 0; runs < 20; runs++) {
    const cleaning = await open({ directory, historyMs: 0 })
    await cleaning.in(rows).get(1).finally(cleaning.close)
    await using db = await open({ directory, historyMs: 0 })
    if ((await causeOf(db.snapshot({ timestamp }).in(rows).get(1))) !== "no error") return timestamp
  }
  throw new Error("the store has not deleted the old version")
}

const ownInThread = async (directory: string) => {
  const worker = new Worker(new URL("./ownerThread.ts", import.meta.url), { workerData: directory })
  await once(worker, "message")
  return {
    async [Symbol.asyncDispose]() {
      worker.postMessage("close")
      await once(worker, "message")
      await worker.terminate()
    }
  }
}

describe.each(["owner", "guest"])("the %s of a directory", (role) => {
  const ownerOf = (directory: string) => (role === "guest" ? ownInThread(directory) : undefined)

  test("gets one code for collected history, with the reason of each call", async () => {
    const directory = newPath()
    const timestamp = await collectedTimestamp(directory)
    await using _owner = await ownerOf(directory)
    await using db = await open(directory)
    const past = db.snapshot({ timestamp }).in(rows)
    expect(await causeOf(past.get(1))).toEqual(["refused", "history-collected"])
    expect(await causeOf(past.list().toArray())).toEqual(["refused", "history-collected"])
    expect(await causeOf(Array.fromAsync(db.raw.watch({ since: timestamp })))).toEqual(["too-old", "history-collected"])
  })

  test("gets too-large from a single write, a batch and a transaction", async () => {
    const directory = newPath()
    await using _owner = await ownerOf(directory)
    await using db = await open(directory)
    for (const [key, value] of [
      ["k".repeat(9_000), "v"],
      ["k", new Uint8Array(7 * 1024 ** 2)]
    ] as const) {
      expect(await causeOf(db.raw.put(key, value))).toEqual(["refused", "too-large"])
      expect(
        await causeOf(
          db.raw.putMany([
            ["a", "1"],
            [key, value]
          ])
        )
      ).toEqual(["refused", "too-large"])
      expect(await causeOf(db.raw.transaction((txn) => txn.put(key, value)))).toEqual(["refused", "too-large"])
    }
  })

  test.each([
    ["value", (path) => loseValues(path, "the value")],
    ["block", (path) => damageLeaf(path, "default", storedRows(path, ["default"])[0].key, "flip")]
  ])("gets damaged for a corrupt %s", async (_, damage) => {
    const directory = newPath()
    const first = await openBytes(directory)
    await first.put("a", "the value").finally(() => first.close())
    damage(join(directory, "store", "data.db"))
    await using _owner = await ownerOf(directory)
    await using kv = await openBytes(directory)
    expect(await causeOf(kv.get("a"))).toEqual(["refused", "damaged"])
  })
})

test("a restore tells a wrong key, damage and an empty folder apart", async () => {
  const [encrypted, plain, empty] = [newPath(), newPath(), newPath()]
  await using source = await open(newPath())
  await source.in(rows).put([1], "a")
  await source.backup(encrypted, { key: "1".repeat(64) })
  await source.backup(plain)
  const manifest = join(plain, "manifest.json")
  writeFileSync(manifest, readFileSync(manifest).subarray(0, 20))
  mkdirSync(empty)

  await using db = await open(newPath())
  expect(await causeOf(db.restore(encrypted, { key: "2".repeat(64) }))).toEqual(["refused", "wrong-key"])
  expect(await causeOf(db.restore(plain))).toEqual(["refused", "damaged"])
  expect(await causeOf(db.restore(empty))).toEqual(["refused", undefined])
})
