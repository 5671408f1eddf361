/**
 * Stops each store of a cluster under load and starts it again. No call may fail. After SIGTERM no write may have an unknown
 * outcome either. The longest wait of a client is printed but not checked, because it also depends on the machine.
 */
import { expect, test } from "bun:test"
import {
  awaitCondition,
  awaitReplicated,
  fetchJson,
  type StoreMember,
  startCluster,
  steadyLeaderFlags,
  type TestCluster
} from "@reefkv/node/testing"
import { startMeasuredLoad } from "./support/MeasuredLoad.ts"

const testTimeoutMs = 120_000
const callsBetween = 500

/** Repeats the transfers until the store leads every region. */
const lead = ({ scheduler: { address } }: TestCluster, store: StoreMember) =>
  awaitCondition(
    `${store.name} leads`,
    async () => {
      const { stores } = await fetchJson(address, "/pd/api/v1/stores")
      const storeId = stores.find((one) => one.store.address === store.address).store.id
      const { regions } = await fetchJson(address, "/pd/api/v1/regions")
      const others = regions.filter(({ leader }) => leader?.store_id !== storeId)
      for (const { id } of others) {
        const body = JSON.stringify({ name: "transfer-leader", region_id: id, to_store_id: storeId })
        await fetch(`http://${address}/pd/api/v1/operators`, { method: "POST", body })
      }
      return others.length === 0 ? true : undefined
    },
    testTimeoutMs
  )

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  test(
    `${signal} to each store in turn: every call is answered`,
    async () => {
      // After SIGTERM the leader must be transferred. An election that a stall causes would leave outcomes unknown too.
      const storeFlags = signal === "SIGTERM" ? steadyLeaderFlags : {}
      await using cluster = await startCluster({ stores: 3, engine: "sqlite", storeFlags })
      await awaitReplicated(cluster.stores)
      await using load = await startMeasuredLoad(cluster.scheduler.address)
      await load.awaitMore(callsBetween)
      for (const [i, store] of cluster.stores.entries()) {
        // After its stop a store gets no leaders for some ticks. The last store has no other target, so prove that they are over.
        if (signal === "SIGTERM" && i === 2)
          for (const next of [store, cluster.stores[0], store]) await lead(cluster, next)
        load.take()
        const startMs = performance.now()
        await (signal === "SIGTERM" ? store.stop() : store.kill())
        const endedMs = Math.round(performance.now() - startMs)
        await load.awaitMore(callsBetween)
        const away = load.take()
        await store.restart()
        await awaitReplicated(cluster.stores)
        await load.awaitMore(callsBetween)
        const back = load.take()
        const unknown = away.unknown + back.unknown
        console.log(
          `${signal} to ${store.name}: ended after ${endedMs} ms, longest wait of a client ${away.longestWaitMs} ms, ` +
            `${back.longestWaitMs} ms when it came back, unknown outcomes ${unknown}`
        )
        expect([...away.failures, ...back.failures]).toEqual([])
        if (signal === "SIGTERM") expect(unknown).toBe(0)
      }
    },
    testTimeoutMs
  )
}
