/** Processes that an operator stops and starts again while a client writes. */

import { describe, expect, test } from "bun:test"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import {
  awaitCondition,
  awaitRefusal,
  awaitReplicated,
  flagArgs,
  leaderOf,
  quickStoreFlags,
  regionsOf,
  startCluster
} from "@reefkv/node/testing"
import { leafWith } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { startAckedLoad } from "./support/AckedLoad.ts"

const testTimeoutMs = 120_000
const someKeys = 200

/** `expect().rejects` would block the sockets of this process while it waits. */
const failureOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    (value) => `no failure, but ${String(value)}`,
    (error) => String(error)
  )

describe("SIGTERM and a restart during a load", () => {
  huntTest(
    "one store after another, the last one with a new address: no put fails, no data is lost",
    async () => {
      await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
      await awaitReplicated(cluster.stores)
      await using kv = await connect(cluster.scheduler.address)
      const load = startAckedLoad(kv, "rolling/")
      await load.awaitMore(someKeys)
      for (const [i, store] of cluster.stores.entries()) {
        const { stderr } = await store.stop()
        expect(stderr).not.toContain("rror")
        await load.awaitMore(someKeys)
        const elsewhere = { "server.addr": "127.0.0.1:0", "server.status-addr": "127.0.0.1:0" }
        await store.restart(i === cluster.stores.length - 1 ? elsewhere : {})
        await awaitReplicated(cluster.stores)
      }
      await load.stop()
      expect(load.failures()).toEqual([])
      await load.verify(kv)
    },
    testTimeoutMs
  )

  huntTest(
    "the scheduler: stores and clients reconnect",
    async () => {
      await using cluster = await startCluster({ stores: 1, engine: "sqlite" })
      await using kv = await connect(cluster.scheduler.address)
      const load = startAckedLoad(kv, "scheduler/")
      await load.awaitMore(someKeys)
      await cluster.scheduler.stop()
      const [store] = cluster.stores
      await store!.process.waitForLine(/WARN +the scheduler does not answer/)
      await load.awaitMore(someKeys)
      await cluster.scheduler.restart()
      await store!.process.waitForLine(/INFO +the scheduler answers again/)
      await load.stop()
      expect(load.failures()).toEqual([])
      await using another = await connect(cluster.scheduler.address)
      await load.verify(another)
    },
    testTimeoutMs
  )
})

describe("two of three stores down", () => {
  huntTest(
    "no write is acknowledged and no outdated value is returned; with one store restarted both work again",
    async () => {
      await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
      await awaitReplicated(cluster.stores)
      await using kv = await connect(cluster.scheduler.address)
      await kv.put("k", "before")
      const [first] = await regionsOf(cluster.stores[0]!)
      const leader = await leaderOf(cluster.stores, first!.id)
      const others = cluster.stores.filter((store) => store !== leader)
      await Promise.all(others.map((store) => store.kill()))
      const refused = { timeoutMs: 1_500 }
      expect(await failureOf(kv.put("k", "after", refused))).toStartWith("KvError: ")
      expect(await failureOf(kv.get("k", refused))).toStartWith("KvError: ")
      await others[0]!.restart()
      expect(["before", "after"]).toContain((await kv.getString("k", { timeoutMs: scaled(20_000) })) ?? "nothing")
      await kv.put("k", "at last", { timeoutMs: scaled(20_000) })
      expect(await kv.getString("k")).toBe("at last")
    },
    testTimeoutMs
  )
})

describe("a disk that becomes full during a load", () => {
  test(
    "stops the store with an error text; once there is space, all acknowledged keys exist",
    async () => {
      await using cluster = await startCluster({ stores: 0, engine: "memory" })
      const args = flagArgs({
        ...quickStoreFlags,
        "server.addr": "127.0.0.1:0",
        "server.status-addr": "",
        "pd.endpoints": cluster.scheduler.address,
        "storage.data-dir": join(cluster.workplace.directory, "data")
      })
      const small = cluster.workplace.start("store", args, { fileKibMax: 1024 })
      await small.waitForLine(/listening on/)
      {
        await using kv = await connect(cluster.scheduler.address)
        const load = startAckedLoad(kv, "full/", { putTimeoutMs: 1_000 })
        const { code, stderr } = await small.awaitEnd()
        await load.stop()
        expect(code).toBe(1)
        expect(stderr).toMatch(/^error: \S+\/(data|raft)\.db: .*\((SQLITE_FULL|SQLITE_IOERR_WRITE|EFBIG)\)/m)
        expect(stderr).not.toMatch(/^\s+at /m)
        expect(load.acked()).toBeGreaterThan(someKeys)
        const large = cluster.workplace.start("store", args)
        await large.waitForLine(/listening on/)
        await load.verify(kv)
      }
    },
    testTimeoutMs
  )
})

describe("a corrupt data file", () => {
  test(
    "the store stops when it reads a corrupt page, with an error text that says what to do",
    async () => {
      await using cluster = await startCluster({ stores: 1, engine: "sqlite" })
      const [store] = cluster.stores
      {
        await using kv = await connect(cluster.scheduler.address)
        const load = startAckedLoad(kv, "damage/")
        await load.awaitMore(10 * someKeys)
        await load.stop()
      }
      await store!.stop()
      const path = join(store!.directory, "data.db")
      const file = readFileSync(path)
      leafWith(file, "store/ident").fill(0xab)
      writeFileSync(path, file)
      await store!.restart().catch(() => {})
      const { code, stderr } = await store!.process.awaitEnd()
      expect(code).toBe(1)
      expect(stderr).toMatch(
        /^error: \S+\/data\.db: [^;]*cannot be read [^;]*; [^;]*If the error returns, restore the store from its peers: /m
      )
      expect(stderr).not.toMatch(/^\s+at /m)
    },
    testTimeoutMs
  )
})

describe("corrupt files of RocksDB", () => {
  test(
    "the store does not start, with an error text that says what to do",
    async () => {
      await using cluster = await startCluster({ stores: 1, engine: "rocksdb" })
      const [store] = cluster.stores
      {
        await using kv = await connect(cluster.scheduler.address)
        const load = startAckedLoad(kv, "damage/")
        await load.awaitMore(10 * someKeys)
        await load.stop()
      }
      await store!.stop()
      const data = join(store!.directory, "data")
      for (const name of readdirSync(data).filter((one) => one.endsWith(".sst"))) {
        const file = readFileSync(join(data, name))
        writeFileSync(join(data, name), file.fill(0xab, 0, Math.floor(file.length / 2)))
      }
      await store!.restart().catch(() => {})
      const { code, stderr } = await store!.process.awaitEnd()
      expect(code).toBe(1)
      expect(stderr).toMatch(/^error: .*Corruption: .*; restore the store from its peers: /m)
      expect(stderr).not.toMatch(/^\s+at /m)
    },
    testTimeoutMs
  )
})

describe("a store whose standard output is closed", () => {
  test(
    "keeps working",
    async () => {
      await using cluster = await startCluster({
        stores: 1,
        engine: "memory",
        storeFlags: { "raftstore.region-max-size": "16KiB", "raftstore.region-split-size": "8KiB" }
      })
      const [store] = cluster.stores
      await store!.process.stopListening()
      await using kv = await connect(cluster.scheduler.address)
      const load = startAckedLoad(kv, "unheard/")
      await awaitCondition("splits, which are logged", async () =>
        (await regionsOf(store!)).length >= 4 ? true : undefined
      )
      await load.stop()
      await load.verify(kv)
      expect(store!.process.isRunning()).toBe(true)
      expect(await store!.process.stop()).toMatchObject({ code: 0 })
    },
    testTimeoutMs
  )
})

describe("a full disk", () => {
  huntTest(
    "the store rejects writes, serves reads, logs it, and accepts writes again once there is space",
    async () => {
      await using cluster = await startCluster({ stores: 1, engine: "sqlite" })
      const [store] = cluster.stores
      {
        await using kv = await connect(cluster.scheduler.address)
        await kv.put("k", "v")
      }
      await store!.stop()
      await store!.restart({ "raftstore.disk-reserve-size": "4096TiB" })
      await store!.process.waitForLine(/ERROR +store \d+ refuses writes: its disk has \d+ bytes left/)
      await using kv = await connect(cluster.scheduler.address)
      await awaitRefusal("the disk is full", (options) => kv.put("k", "w", options))
      expect(await kv.getString("k")).toBe("v")
      await store!.stop()
      await store!.restart({ "raftstore.disk-reserve-size": "1MiB" })
      await kv.put("k", "w", { timeoutMs: scaled(20_000) })
      expect(await kv.getString("k")).toBe("w")
    },
    testTimeoutMs
  )
})
