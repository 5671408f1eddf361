/** An embedded database on RocksDB or on a custom engine becomes a node, whose scheduler stays on SQLite. */
import { describe, expect, test } from "bun:test"
import { readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { open as openBytes } from "@reefkv/embedded"
import { decodeNodeFlags, startNode } from "@reefkv/node"
import { directoryBytes, freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { Effect } from "effect"
import { convertDirectory } from "../../../packages/embedded/src/convert/convert.ts"
import { adoptEmbedded } from "../../../packages/node/src/node/adoptEmbedded.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { pairsIn, unpack } from "../releases/archives.ts"
import { rawPairs } from "../releases/sample.ts"
import { upgraded } from "../releases/upgraded.ts"

const logEngine = join(import.meta.dir, "../../../examples/engine/logEngine.ts")
const timeoutMs = 180_000

const withNode = (directory: string, host: string, engine: string, use) =>
  Effect.flatMap(startNode({ directory, host, settings: { "storage.engine": engine } }), ({ endpoints }) =>
    Effect.promise(async () => {
      await using kv = await connect(endpoints)
      return await use(kv)
    })
  ).pipe(Effect.scoped, Effect.runPromise)
const enginesIn = (directory: string) =>
  ["store", "scheduler"].map((part) => readFileSync(join(directory, part, "engine"), "utf8").trim())
const convert = (source: string, target: string, engine: string) =>
  Effect.runPromise(convertDirectory({ source, target, onStep: () => {} }, engine))

describe.each([
  ["rocksdb", "rocksdb", logEngine],
  ["log", logEngine, "rocksdb"]
])("%s", (kind, engine, otherEngine) => {
  test(
    "continues after an interruption at each step, and refuses other engines without changing a byte",
    async () => {
      await using workplace = makeWorkplace()
      const directory = join(workplace.directory, "db")
      const [host] = freeAddresses(1)
      let writes = 0
      const countOn = async (kv) => {
        expect(await kv.snapshot().getString("writes")).toBe(writes === 0 ? undefined : `${writes}`)
        writes++
        await kv.transaction((txn) => txn.put("writes", `${writes}`))
      }
      const countEmbedded = async () => {
        await using kv = await openBytes({ directory, engine })
        await countOn(kv)
      }
      const expectRefusals = async () => {
        const before = directoryBytes(directory)
        for (const wrong of ["sqlite", "memory", otherEngine]) {
          await expect(withNode(directory, host, wrong, countOn)).rejects.toThrow(/engine/)
          expect(directoryBytes(directory)).toEqual(before)
        }
      }
      const flags = { "node.data-dir": directory, "node.host": host, "storage.engine": engine }
      const adopt = () =>
        Effect.runPromise(Effect.flatMap(decodeNodeFlags(flags), (values) => adoptEmbedded(values, Effect.void)))

      await countEmbedded()
      await expectRefusals()

      // The scheduler's records are corrected, but it has no Raft log yet.
      expect(await adopt()).toBe(true)
      rmSync(join(directory, "scheduler/raft.db"))
      await countEmbedded()

      // The scheduler has its Raft log, but no group.
      expect(await adopt()).toBe(true)
      await expectRefusals()
      await countEmbedded()

      // The group exists, but the directory lacks its mark.
      await withNode(directory, host, engine, countOn)
      rmSync(join(directory, ".node"))
      await expect(countEmbedded()).rejects.toThrow("belongs to a node")
      await withNode(directory, host, engine, countOn)
      await expectRefusals()
      expect(enginesIn(directory)).toEqual([kind, "sqlite"])

      const converted = join(workplace.directory, "converted")
      await convert(directory, converted, engine)
      expect(enginesIn(converted)).toEqual([kind, kind])
      await withNode(converted, host, engine, countOn)
    },
    timeoutMs
  )
})

huntTest(
  "a database on RocksDB grows into three instances, which can then stop one at a time",
  async () => {
    const engine = "rocksdb"
    await using workplace = makeWorkplace()
    const peers = freeAddresses(3)
    const directoryAt = (at: number) => join(workplace.directory, `${at}`)
    {
      await using alone = await open(directoryAt(0), { engine })
      await alone.add(["visits"], 1n)
    }
    await using closing = new AsyncDisposableStack()
    // The last instance cannot hand over its leaders when the test ends.
    const settings = { "server.graceful-shutdown-timeout": "1s" }
    const openAt = async (at: number) =>
      closing.use(
        await open(directoryAt(at), { engine, cluster: { host: peers[at], peers, settings }, onEvent: () => {} })
      )
    const [first, second] = await Promise.all([0, 1, 2].map(openAt))
    await first.close()
    expect(await second.add(["visits"], 1n)).toBe(2n)
    const restarted = await openAt(0)
    await second.close()
    expect(await restarted.add(["visits"], 1n)).toBe(3n)
  },
  timeoutMs
)

test(
  "a directory of the first release that was converted to RocksDB becomes a node",
  async () => {
    using files = await unpack("306224a8/embedded-closed")
    const directory = join(files.directory, "converted")
    await convert(await upgraded(join(files.directory, "store")), directory, "rocksdb")
    expect(await withNode(directory, freeAddresses(1)[0], "rocksdb", pairsIn)).toEqual(rawPairs)
  },
  timeoutMs
)
