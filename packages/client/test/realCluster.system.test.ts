/** Tests the client with real servers. */
import { describe, expect, test } from "bun:test"
import type { ApiVersion } from "@reefkv/wire"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { huntTest, isHunt } from "../../../scripts/sample.ts"
import { toBytes, toText } from "../src/contract/Bytes.ts"
import type { KvError } from "../src/contract/KvError.ts"
import { connect } from "../src/facade/connect.ts"
import { kvSuite } from "./kvSuite.ts"
import { makeRealCluster, type RealCluster, untilRegions } from "./RealCluster.ts"
import { serializableSuite } from "./serializableSuite.ts"
import { txnSuite } from "./txnSuite.ts"
import { watchSuite } from "./watchSuite.ts"

const start = async (
  stores: number,
  options: { readonly apiVersion?: ApiVersion; readonly clusterId?: bigint } = {}
): Promise<{ cluster: RealCluster; stop: () => Promise<void> }> => {
  const scope = Scope.makeUnsafe()
  const cluster = await Effect.runPromise(Effect.provideService(makeRealCluster(stores, options), Scope.Scope, scope))
  return { cluster, stop: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
}

if (isHunt) {
  kvSuite("connect, to a real store", async () => {
    const { cluster, stop } = await start(1)
    return { kv: await connect(cluster.address), cleanUp: stop }
  })
}

kvSuite("connect, to a real store of API V2", async () => {
  const { cluster, stop } = await start(1, { apiVersion: "V2" })
  return { kv: await connect(cluster.address, { apiVersion: "V2" }), cleanUp: stop }
})

txnSuite("connect, to a real store", async () => {
  const { cluster, stop } = await start(1, { apiVersion: "V1" })
  return { kv: await connect(cluster.address), cleanUp: stop }
})

serializableSuite("connect, to a real store", async () => {
  const { cluster, stop } = await start(1, { apiVersion: "V2" })
  return { kv: await connect(cluster.address, { apiVersion: "V2" }), cleanUp: stop }
})

if (isHunt) {
  txnSuite("connect, to three real stores of API V2", async () => {
    const { cluster, stop } = await start(3, { apiVersion: "V2" })
    return { kv: await connect(cluster.address, { apiVersion: "V2" }), cleanUp: stop }
  })
}

test("garbage collection ends the old transactions of all keyspaces, because they share the safe point", async () => {
  const { cluster, stop } = await start(1, { apiVersion: "V2" })
  const create = { method: "POST", body: JSON.stringify({ name: "two" }) }
  expect((await fetch(`http://${cluster.address}/pd/api/v2/keyspaces`, create)).status).toBe(200)
  const one = await connect(cluster.address, { apiVersion: "V2" })
  const two = await connect(cluster.address, { apiVersion: "V2", keyspace: "two" })
  await one.put("start both clients", "")
  let attempts = 0
  await two.transaction(async (tx) => {
    attempts++
    await tx.getForUpdate("k")
    if (attempts === 1) {
      await one.collectGarbage({ historyMs: 0 })
      // It would wait for the lock if that were still there.
      await two.transaction((other) => other.put("k", "other"), { timeoutMs: 1_000 })
    }
    tx.put("k", "v")
  })
  expect(attempts).toBe(2)
  expect(await two.snapshot().getString("k")).toBe("v")
  await one.close()
  await two.close()
  await stop()
})

test("a keyspace with its own GC keeps its transactions and history until its own client collects", async () => {
  const { cluster, stop } = await start(1, { apiVersion: "V2" })
  const body = JSON.stringify({ name: "own", config: { gc_management_type: "keyspace_level" } })
  expect((await fetch(`http://${cluster.address}/pd/api/v2/keyspaces`, { method: "POST", body })).status).toBe(200)
  const one = await connect(cluster.address, { apiVersion: "V2" })
  const own = await connect(cluster.address, { apiVersion: "V2", keyspace: "own" })
  const since = await own.snapshot().timestamp()
  const firstChange = async () => {
    for await (const { value } of own.watch({ since })) return toText(value)
  }
  let attempts = 0
  await own.transaction(async (tx) => {
    attempts++
    await tx.getForUpdate("k")
    while ((await one.collectGarbage({ historyMs: 0 })) <= (await tx.timestamp())) {}
    tx.put("k", "v")
  })
  expect([attempts, await firstChange()]).toEqual([1, "v"])
  while ((await own.collectGarbage({ historyMs: 0 })) <= since) {}
  expect(await firstChange().catch(({ reason }) => reason)).toBe("too-old")
  await one.close()
  await own.close()
  await stop()
})

watchSuite("connect, to three real stores of API V2", async () => {
  const { cluster, stop } = await start(3, { apiVersion: "V2" })
  return { kv: await connect(cluster.address, { apiVersion: "V2" }), cleanUp: stop }
})

describe("three real stores", () => {
  test("stores and client work in a cluster whose id uses all 64 bits, as a real PD draws it", async () => {
    const clusterId = 2n ** 64n - 1n
    const { cluster, stop } = await start(3, { clusterId })
    const kv = await connect(cluster.address)
    await kv.putMany([
      ["a", "1"],
      ["b", "2"]
    ])
    await Effect.runPromise(kv.client.splitRegions(["b"]))
    expect(await kv.getString("a")).toBe("1")
    expect(await kv.getString("b")).toBe("2")
    await kv.close()
    await stop()
  })

  huntTest(
    "writes and reads continue while regions split, leaders move and a store stops",
    async () => {
      const { cluster, stop } = await start(3)
      const kv = await connect(cluster.address, { attemptTimeoutMs: 1_000 })
      const keys = Array.from({ length: 300 }, (_, i) => `k${String(i).padStart(3, "0")}`)
      await kv.putMany(keys.map((key) => [key, "0"] as const))
      const failures: Array<string> = []
      const refused = (error: KvError) => void failures.push(error.message)
      let stopped = false
      let rounds = 0
      const last = new Map<string, string>()
      const traffic = async (mine: ReadonlyArray<string>) => {
        while (!stopped) {
          const value = `${++rounds}`
          await Promise.all(
            mine.map(async (key) => {
              await kv.put(key, value)
              last.set(key, value)
              const read = await kv.getString(key)
              if (read !== value) failures.push(`${key}: wrote ${value}, read ${read}`)
            })
          ).catch(refused)
        }
      }
      const running = [traffic(keys.slice(0, 100)), traffic(keys.slice(100, 200)), traffic(keys.slice(200))]
      const { scheduler } = cluster

      await Effect.runPromise(kv.client.splitRegions(["k075", "k150", "k225"]))
      await Effect.runPromise(untilRegions(cluster, (regions) => regions.length === 4))
      for (const { leader, region } of await Effect.runPromise(scheduler.regions)) {
        const to = region?.peers.find(({ storeId }) => storeId !== leader?.storeId)
        if (region === undefined || to === undefined) continue
        await Effect.runPromise(
          Effect.ignore(scheduler.addOperator({ kind: "transfer-leader", regionId: region.id, toStoreId: to.storeId }))
        )
      }
      const before = rounds
      await cluster.stores[2]?.stop.pipe(Effect.runPromise)
      const stoppedStore = cluster.stores[2]?.storeId
      await Effect.runPromise(
        untilRegions(cluster, (regions) => regions.every(({ leader }) => leader?.storeId !== stoppedStore))
      )
      while (rounds < before + 30) await new Promise((resolve) => setImmediate(resolve))
      stopped = true
      await Promise.all(running)

      expect(failures).toEqual([])
      const values = (await kv.getMany(keys)).map((value) => toText(value ?? new Uint8Array()))
      expect(values).toEqual(keys.map((key) => last.get(key) ?? "0"))
      await kv.close()
      await stop()
    },
    120_000
  )

  huntTest(
    "a watch has every change once, in order, through splits and ten changes of leaders",
    async () => {
      const { cluster, stop } = await start(3, { apiVersion: "V1" })
      const kv = await connect(cluster.address, { attemptTimeoutMs: 1_000 })
      const watch = kv.watch()
      await watch.ready
      const received = new Map<string, Array<string>>()
      const reading = (async () => {
        let newest = 0n
        for await (const { key, revision, value } of watch) {
          if (toText(key) === "the end") break
          expect(revision >= newest).toBe(true)
          newest = revision
          const values = received.get(toText(key)) ?? []
          received.set(toText(key), values)
          values.push(toText(value ?? new Uint8Array()))
        }
      })()
      const written = new Map<string, Array<string>>()
      let stopped = false
      const writers = Array.from({ length: 6 }, async (_, writer) => {
        const key = `k${writer}`
        const values: Array<string> = []
        written.set(key, values)
        while (!stopped) {
          const value = `${values.length}`
          await kv.transaction((tx) => tx.put(key, value))
          values.push(value)
        }
      })
      const { scheduler } = cluster
      const changed = (wanted: Parameters<typeof untilRegions>[1]) => Effect.runPromise(untilRegions(cluster, wanted))
      await Effect.runPromise(scheduler.splitRegions(["k2", "k4"].map((key) => encodeMemcomparable(toBytes(key)))))
      await changed(({ length }) => length === 3)
      for (let changes = 0; changes < 10; changes++) {
        const regions = await changed((all) =>
          all.every(({ leader, pendingPeers }) => leader !== undefined && pendingPeers.length === 0)
        )
        const { leader, region } = regions[changes % regions.length] ?? {}
        const to = region?.peers.find(({ storeId }) => storeId !== leader?.storeId)
        if (region === undefined || to === undefined) throw new Error("a region without a second replica")
        const move = scheduler.addOperator({ kind: "transfer-leader", regionId: region.id, toStoreId: to.storeId })
        await Effect.runPromise(move)
        await changed((all) => all.some((one) => one.region?.id === region.id && one.leader?.storeId === to.storeId))
      }
      stopped = true
      await Promise.all(writers)
      await kv.transaction((tx) => tx.put("the end", ""))
      await reading
      expect(Object.fromEntries([...received].sort())).toEqual(Object.fromEntries([...written].sort()))
      await kv.close()
      await stop()
    },
    120_000
  )
})
