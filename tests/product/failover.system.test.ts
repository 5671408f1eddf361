/** The client does not repeat a raw write whose answer was lost. Tools and adapters must survive a killed leader anyway. */

import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect as connectBytes } from "@reefkv/client"
import { awaitCondition, awaitReplicated, leaderOf, regionsOf, startCluster } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { Keyv } from "keyv"
import { createStorage } from "unstorage"
import { startClusterIn } from "../../packages/ctl/test/support/cluster.ts"
import { runAt } from "../../packages/ctl/test/support/runCtl.ts"
import { connect } from "../../packages/reefkv/src/index.ts"
import { keyvStore } from "../../packages/reefkv/src/keyv.ts"
import driver from "../../packages/reefkv/src/unstorage.ts"

const keys = 30_000

test("a restore, an import, ctl put and the adapters go on when the leader is killed", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
  const pd = cluster.scheduler.address
  const inWorkplace = (name: string) => join(cluster.workplace.directory, name)
  const fileWith = (prefix: string) => {
    const lines = Array.from({ length: keys }, (_, i) => JSON.stringify({ key: `${prefix}${i}`, value: `${i}` }))
    writeFileSync(inWorkplace("lines.jsonl"), lines.join("\n"))
    return inWorkplace("lines.jsonl")
  }
  const scope = Scope.makeUnsafe()
  try {
    const { address } = await startClusterIn(scope)
    expect(await runAt(address, "import", "--raw", fileWith("restored/"))).toBeArray()
    expect(await runAt(address, "backup", inWorkplace("backup"))).toBeArray()
  } finally {
    await Effect.runPromise(Scope.close(scope, Exit.void))
  }
  await awaitReplicated(cluster.stores)
  await using db = await connect(pd)
  // A database would refuse to read during the restore.
  await using bytes = await connectBytes(pd)

  /** Kills the leader once `ctl` has stored a first key, and checks that all keys are there at the end. */
  const killDuring = async (prefix: string, ...command: ReadonlyArray<string>) => {
    const leader = await leaderOf(cluster.stores, (await regionsOf(cluster.stores[0]))[0].id)
    let hasEnded = false
    const running = runAt(pd, ...command).finally(() => (hasEnded = true))
    while (!hasEnded && (await bytes.scan({ prefix, limit: 1 }).toArray()).length === 0);
    expect(hasEnded).toBe(false)
    await leader.kill()
    expect(await running).toEqual(expect.arrayContaining([expect.stringContaining("30,000 keys")]))
    const stored = await Array.fromAsync(db.raw.scan({ prefix }).strings())
    expect([stored.length, stored.filter(([key, value]) => key !== prefix + value)]).toEqual([keys, []])
    return leader
  }
  await (await killDuring("restored/", "restore", inWorkplace("backup"))).restart()
  await awaitReplicated(cluster.stores)

  const keyv = new Keyv({ store: keyvStore(db), throwOnErrors: true })
  const storage = createStorage({ driver: driver({ database: db, collection: "items" }) })
  let [isOver, count] = [false, 0]
  const writing = (async () => {
    while (!isOver) await Promise.all([keyv.set("count", ++count), storage.setItem("count", count)])
  })()
  await awaitCondition("the adapters have written", () => count > 1 || undefined)
  await killDuring("imported/", "import", "--raw", fileWith("imported/")).finally(() => (isOver = true))
  await writing
  expect([await keyv.get("count"), await storage.getItem("count")]).toEqual([count, count])
  expect(await runAt(pd, "put", "greeting", "hello")).toEqual(["stored"])
}, 300_000)
