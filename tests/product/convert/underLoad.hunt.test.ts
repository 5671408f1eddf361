/** The stores of a real cluster are converted one at a time, through all engines and back, while clients write. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { connect, toText } from "@reefkv/client"
import { awaitCondition, awaitReplicated, regionsOf, startCluster, storeEvents } from "@reefkv/node/testing"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { logEngine, withLogEngine } from "./support.ts"

const writers = 3
const pauseMs = 150

test("stores that are converted under load rejoin without a snapshot, and no write is lost", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
  const { scheduler, stores, workplace } = cluster
  const ctl = async (...args: Array<string>) => {
    const lines = await runAt(scheduler.address, ...args)
    if (typeof lines === "string") throw new Error(lines)
    return lines.join("\n")
  }
  await using kv = await connect(scheduler.address, { timeoutMs: 60_000 })
  const acknowledged: Array<string> = []
  const stopping = new AbortController()
  using _stop = { [Symbol.dispose]: () => stopping.abort() }
  const load = Promise.all(
    Array.from({ length: writers }, async (_, writer) => {
      for (let i = 0; !stopping.signal.aborted; i++) {
        const key = `${writer}/${i}`
        const write = writer === 0 ? kv.transaction(async (tx) => void (await tx.put(key, key))) : kv.put(key, key)
        // A write whose leader stops can have an unknown outcome. Only acknowledged writes must be present.
        await write.then(
          () => acknowledged.push(key),
          (error) => console.log(`${key} was not acknowledged: ${error.message}`)
        )
        await Bun.sleep(pauseMs)
      }
    })
  )
  const moreWrites = (count = acknowledged.length + 20) =>
    awaitCondition("more writes", () => acknowledged.length >= count || undefined)
  const directories = new Map(stores.map((store) => [store, store.directory]))
  for (const [name, engine] of Object.entries({ rocksdb: "rocksdb", log: logEngine, sqlite: "sqlite" })) {
    for (const [store, source] of directories) {
      const peerIds = async () => (await regionsOf(store)).map(({ peer_id }) => peer_id)
      const peers = await peerIds()
      // One store of each round is killed, so its source still has journals.
      await (store === stores[0] ? store.kill() : store.stop())
      const target = join(workplace.directory, `${store.name}-${name}`)
      {
        using _ = withLogEngine()
        await ctl("convert", source, target, "--engine", engine)
      }
      directories.set(store, target)
      await moreWrites()
      await store.restart({ "storage.data-dir": target, "storage.engine": engine })
      await awaitReplicated(stores)
      const snapshots = await storeEvents(store.statusAddress, "snapshotsApplied")
      console.log(`store ${store.storeId} on ${name}: ${snapshots} snapshots, ${acknowledged.length} writes so far`)
      expect(snapshots).toBe(0)
      expect(await peerIds()).toEqual(peers)
    }
  }
  stopping.abort()
  await load
  const pairs = [...(await kv.scan().toArray()), ...(await kv.snapshot().scan().toArray())]
  const found = new Map(pairs.map(([key, value]) => [toText(key), toText(value)]))
  const lost = acknowledged.filter((key) => found.get(key) !== key)
  const consistency = await ctl("consistency-check")
  console.log(`${acknowledged.length} acknowledged writes, ${lost.length} lost; ${consistency}`)
  expect(lost).toEqual([])
  expect(consistency).toContain("all replicas have the same data")
}, 900_000)
