/** The embedded directories of every release become the first node of a cluster, also after a crash at any step. */
import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { open } from "@reefkv/embedded"
import { finishJoining, joinParts } from "@reefkv/embedded/tools"
import { startNode } from "@reefkv/node"
import { directoryBytes, freeAddresses } from "@reefkv/node/testing"
import { Effect } from "effect"
import { sampleOf } from "../../../scripts/sample.ts"
import { archivesOf, hasTransactions, isOfNewestOr, pairsIn, unpack } from "./archives.ts"
import { centurySeconds, rawPairs, txnPairs } from "./sample.ts"

const withNode = (directory: string, use, options = {}) =>
  Effect.flatMap(startNode({ directory, host: freeAddresses(1)[0], ...options }), ({ endpoints }) =>
    Effect.promise(async () => {
      await using kv = await connect(endpoints)
      await use(kv)
    })
  ).pipe(Effect.scoped, Effect.runPromise)

const killed = archivesOf("embedded").filter((name) => name.includes("killed"))

test.concurrent.each(sampleOf(killed, (name) => isOfNewestOr(name, "0.1", "0.2")))("%s", async (archive) => {
  using files = await unpack(archive)
  const directory = join(files.directory, "store")
  fs.writeFileSync(join(directory, "notes.txt"), "of the application")
  await withNode(directory, async (kv) => {
    expect(await pairsIn(kv)).toEqual(rawPairs)
    expect(await pairsIn(kv.snapshot())).toEqual(hasTransactions(archive) ? txnPairs : [])
    expect(await kv.getTtl("century")).toBeWithin(centurySeconds / 2, centurySeconds * 1.01)
    expect(await kv.getTtl("raw/000")).toBe(Number.POSITIVE_INFINITY)
    await kv.transaction((txn) => txn.put("txn/000", "new"))
    expect(await kv.snapshot().getString("txn/000")).toBe("new")
    const before = await Effect.runPromise(kv.client.regions())
    const after = await Effect.runPromise(kv.client.splitRegions(["raw/010"]))
    expect(Math.max(...after.map(({ id }) => id))).toBeGreaterThan(Math.max(...before.map(({ id }) => id)))
  })
})

test.each([
  [{ peers: freeAddresses(1) }, "cannot join an existing cluster"],
  [{ settings: { "storage.engine": "rocksdb" } }, "storage.engine"],
  [{ settings: { "storage.api-version": "v1" } }, "storage.api-version"]
])("%j is refused, and no byte changes", async (options, text) => {
  using files = await unpack("306224a8/embedded-killed")
  const directory = join(files.directory, "store")
  const before = directoryBytes(directory)
  await expect(withNode(directory, () => {}, options)).rejects.toThrow(text)
  expect(directoryBytes(directory)).toEqual(before)
})

test.each(sampleOf([0, 1, 2, 3], (moves) => moves % 2 === 0))(
  "the two stores of the first release become one after a crash at move %d",
  async (moves) => {
    using files = await unpack("306224a8/embedded-closed")
    const directory = join(files.directory, "store")
    {
      await using kv = await open(directory)
      await kv.transaction((txn) => txn.put("txn", "stays"))
      await kv.put("deleted later", "x")
    }
    const { renameSync } = fs
    let left = moves
    const crash = spyOn(fs, "renameSync").mockImplementation((from, to) => {
      if (/\/(store|scheduler)$/.test(from) && left-- === 0) throw new Error("crash")
      renameSync(from, to)
    })
    await expect(Effect.runPromise(joinParts(directory)).finally(() => crash.mockRestore())).rejects.toThrow("crash")
    if (moves === 0) {
      await using kv = await open(directory)
      await kv.delete("deleted later")
    } else await expect(open(directory)).rejects.toThrow("belongs to a node")

    await Effect.runPromise(Effect.andThen(finishJoining(directory), joinParts(directory)))
    expect(fs.readdirSync(directory).filter((name) => /transactions|first-release/.test(name))).toEqual([])
    await using kv = await open(directory)
    expect(await kv.getString("deleted later")).toBe(moves === 0 ? undefined : "x")
    await kv.delete("deleted later")
    expect(await pairsIn(kv)).toEqual(rawPairs)
    expect(await kv.snapshot().getString("txn")).toBe("stays")
  }
)

test("the raw keys of the first release stay if the store that has got their copy fails its check", async () => {
  using files = await unpack("306224a8/embedded-closed")
  const directory = join(files.directory, "store")
  {
    await using kv = await open(directory)
    await kv.transaction((txn) => txn.put("txn", "stays"))
  }
  const file = join(directory, "transactions/store/data.db")
  // A page that belongs to no table and is not free, which no read or write notices.
  const content = Buffer.concat([fs.readFileSync(file), Buffer.alloc(4096)])
  content.writeUInt32BE(content.length / 4096, 28)
  fs.writeFileSync(file, content)
  await expect(Effect.runPromise(joinParts(directory))).rejects.toThrow("has failed its check")
  await using kv = await open(directory)
  expect(await pairsIn(kv)).toEqual(rawPairs)
})
