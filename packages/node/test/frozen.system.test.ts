/**
 * Processes paused by SIGSTOP and resumed by SIGCONT. They do not notice the pause, while all others see an unavailable
 * process.
 */
import { expect, test } from "bun:test"
import { awaitCondition } from "../src/testing/awaitCondition.ts"
import { awaitReplicated, leaderOf } from "../src/testing/observe.ts"
import { startCluster, steadyLeaderFlags } from "../src/testing/TestCluster.ts"
import { bytes, makeRawCalls } from "./support/rawCalls.ts"

const testTimeoutMs = 120_000

test(
  "a leader that was frozen during an election never returns an outdated value",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "memory" })
    await awaitReplicated(cluster.stores)
    await using calls = makeRawCalls(cluster)
    const context = await calls.contextOf(bytes("k"))
    /** A stall of the machine can cause an election at any time, so the leader is looked up for each attempt. */
    const putAtLeader = (stores: typeof cluster.stores, value: string) =>
      awaitCondition(`a leader that writes and reads "${value}"`, async () => {
        const store = await leaderOf(stores, context.regionId)
        const own = await calls.contextAt(store, context)
        const put = await calls.put(store, own, "k", value)
        const get = await calls.get(store, own, "k")
        return put.regionError === undefined && get.regionError === undefined ? { store, own, put, get } : undefined
      })
    const { get, own: oldContext, put, store: old } = await putAtLeader(cluster.stores, "old")
    expect([put.error, get.value]).toEqual(["", bytes("old")])

    old.pause()
    const others = cluster.stores.filter((store) => store !== old)
    // A signal takes effect later. When another store leads, this one is frozen and cannot answer with the value of that time.
    await leaderOf(others, context.regionId)
    // These requests wait in the sockets of the frozen process, which reads them first after SIGCONT.
    const asked = Array.from({ length: 20 }, () => calls.get(old, oldContext, "k"))
    expect((await putAtLeader(others, "new")).put.error).toBe("")
    old.resume()
    for (const { regionError, value } of await Promise.all(asked)) {
      if (regionError === undefined) expect(value).toEqual(bytes("new"))
    }
    // Later it learns the new leader and returns it in NotLeader.
    const hint = await awaitCondition("a NotLeader error with the new leader", async () => {
      const { regionError } = await calls.get(old, oldContext, "k")
      return regionError?.notLeader?.leader
    })
    expect(others.map(({ storeId }) => storeId)).toContain(hint.storeId)
  },
  testTimeoutMs
)

test(
  "reads and writes continue while the scheduler is frozen",
  async () => {
    await using cluster = await startCluster({ stores: 1, engine: "memory" })
    await using calls = makeRawCalls(cluster)
    const context = await calls.contextOf(bytes("k"))
    const [store] = cluster.stores
    cluster.scheduler.pause()
    for (let i = 0; i < 100; i++) {
      expect(await calls.put(store!, context, `k${i}`, "v")).toMatchObject({ regionError: undefined, error: "" })
      expect((await calls.get(store!, context, `k${i}`)).value).toEqual(bytes("v"))
    }
    // A store can also stop without its scheduler.
    expect(await store!.stop()).toMatchObject({ code: 0 })
    cluster.scheduler.resume()
  },
  testTimeoutMs
)

test(
  "a second SIGTERM ends a store at once while it waits for other stores",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "memory", storeFlags: steadyLeaderFlags })
    await awaitReplicated(cluster.stores)
    await using calls = makeRawCalls(cluster)
    const context = await calls.contextOf(bytes("k"))
    const leader = await leaderOf(cluster.stores, context.regionId)
    const leaderContext = await calls.contextAt(leader, context)
    for (const store of cluster.stores) if (store !== leader) store.pause()
    const put = calls.put(leader, leaderContext, "k", "v").catch(() => undefined)
    leader.process.signal("SIGTERM")
    await leader.process.waitForLine(/is stopping/)
    await awaitCondition("the end of the process", async () => {
      leader.process.signal("SIGTERM")
      return leader.process.isRunning() ? undefined : true
    })
    expect(await leader.process.ended).toMatchObject({ code: 128 + 15 })
    await put
  },
  testTimeoutMs
)
