/** Who upgrades a directory, who does not, and who waits for it. */
import { Database } from "bun:sqlite"
import { expect, spyOn, test } from "bun:test"
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { openStage, upgradeDirectory } from "@reefkv/embedded/tools"
import { directoryBytes } from "@reefkv/node/testing"
import { Effect } from "effect"
import { engineFactory } from "../../../packages/engine-rocksdb/src/index.ts"
import { upgradeScheduler, upgradeStore } from "../../../packages/node/src/servers/upgrade.ts"
import { awaitCluster } from "../../../packages/reefkv/src/cluster/openNode.ts"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { pairsIn, unpack } from "./archives.ts"
import { rawPairs } from "./sample.ts"

useVirtualTime()

const archive = "d6b86d60/embedded-killed"
const ctl = (...args: Array<string>) => ctlAt("127.0.0.1:24999", ...args).then(String, String)

test("a program upgrades its directory once, and reports that", async () => {
  using files = await unpack(archive)
  const percents: Array<number> = []
  for (const _ of [1, 2]) {
    const db = await reefkv.open(join(files.directory, "store"), { onEvent: ({ percent }) => percents.push(percent) })
    await db.close()
  }
  expect([percents[0], percents.indexOf(100)]).toEqual([0, percents.length - 1])
})

test("a tool changes no byte, and names the command that upgrades", async () => {
  using files = await unpack(archive)
  const directory = join(files.directory, "store")
  const before = directoryBytes(directory)
  expect(await ctl("--data", directory, "collections")).toContain(`reefkv ctl upgrade ${directory}`)
  expect(directoryBytes(directory)).toEqual(before)
  expect(await ctl("upgrade", directory)).toContain("is upgraded")
  expect(await ctl("upgrade", directory)).toContain("needs no upgrade")
  expect(await ctl("--data", directory, "get", "raw/007")).toContain("value 007")
  expect(await ctl("upgrade", join(files.directory, "absent"))).toContain("is not a data directory")
  expect(await ctl("upgrade", join(directory, "store/data.db"))).toContain("is not a data directory")
})

test("a separate store or scheduler leaves a database inside its directory alone", async () => {
  using files = await unpack(archive)
  const directory = join(files.directory, "store")
  const before = directoryBytes(directory)
  for (const upgrade of [upgradeScheduler(directory), upgradeStore(directory, () => Effect.void)])
    await Effect.runPromise(upgrade)
  expect(directoryBytes(directory)).toEqual(before)
})

test("a damaged scheduler leaves the whole directory to the earlier release", async () => {
  using files = await unpack("d6b86d60/embedded-closed")
  const directory = join(files.directory, "store")
  {
    using file = new Database(join(directory, "scheduler/data.db"))
    file.run("DELETE FROM cf_default WHERE key = (SELECT max(key) FROM cf_default)")
  }
  const before = directoryBytes(directory)
  expect(await ctl("upgrade", directory)).toContain("the upgrade has stopped")
  expect(directoryBytes(directory)).toEqual(before)
})

test("a store on another engine gets its higher format by the same step", async () => {
  using files = await unpack("d6b86d60/cluster-rocksdb-killed")
  const directory = join(files.directory, "store-1")
  const before = directoryBytes(directory)
  expect(await ctl("unsafe", "resume-replicas", "--data-dir", directory)).toContain("reefkv ctl upgrade")
  expect(directoryBytes(directory)).toEqual(before)
  const whileLocked = Effect.andThen(
    engineFactory.peek(directory),
    Effect.promise(() => ctl("upgrade", directory))
  )
  expect(await Effect.runPromise(Effect.scoped(whileLocked))).toContain("has this directory open")
  expect(await ctl("upgrade", directory)).toContain("is upgraded")
  expect(await Bun.file(join(directory, "format")).text()).toBe("4\n")
})

test("a scheduler on RocksDB is upgraded even if it has no Raft log", async () => {
  using files = await unpack("d6b86d60/cluster-rocksdb-killed")
  const directory = join(files.directory, "scheduler")
  rmSync(join(directory, "raft"), { recursive: true })
  expect(await ctl("upgrade", directory)).toContain("is upgraded")
})

test("a restore that an earlier release has begun gets files that it can continue", async () => {
  using files = await unpack(archive)
  const stage = join(files.directory, "new/.restoring/database")
  cpSync(join(files.directory, "store"), stage, { recursive: true })
  await Effect.runPromise(Effect.scoped(openStage(join(files.directory, "new"), () => {})))
  expect(await ctl("upgrade", stage)).toContain("needs no upgrade")
})

test("an open outwaits its timeout while another process upgrades the directory", async () => {
  using files = await unpack(archive)
  const directory = join(files.directory, "store")
  const started = Promise.withResolvers<void>()
  let steps = 0
  const onProgress = () => {
    started.resolve()
    return Effect.promise(() => pause(steps++ < 8 ? 1_000 : 0))
  }
  const upgrading = Effect.runPromise(upgradeDirectory(directory, { onProgress }))
  await started.promise
  await using db = await reefkv.open(directory, { timeoutMs: 3_000 })
  expect([await upgrading, await pairsIn(db.raw)]).toEqual([true, rawPairs])
})

test("startTimeoutMs begins when the upgrade makes no more progress", async () => {
  using _ = spyOn(globalThis, "setTimeout").mockImplementation(
    (ring, ms, value) => void pause(ms).then(() => ring(value))
  )
  const never = new Promise(() => {})
  const node = { upgradeSteps: 0, waitsFor: "upgrading", serves: never, ended: never }
  let failure: unknown
  awaitCluster(node, 5_000, () => {}).catch((error) => {
    failure = error
  })
  for (; node.upgradeSteps < 10; node.upgradeSteps++) await pause(3_000)
  expect(failure).toBeUndefined()
  await pause(7_000)
  expect(String(failure)).toContain("timed out")
})
