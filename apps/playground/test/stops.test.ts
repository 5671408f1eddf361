/**
 * Stops each store of a cluster under load and starts it again. No call may fail. After SIGTERM no write may have an unknown
 * outcome either. The longest wait of a client is printed but not checked, because it also depends on the machine.
 */
import { expect, test } from "bun:test"
import { awaitReplicated, startCluster, steadyLeaderFlags } from "@reefkv/process/testing"
import { startMeasuredLoad } from "./support/MeasuredLoad.ts"

const testTimeoutMs = 120_000
const callsBetween = 500
/** After its stop a store gets no leaders for ten ticks. This is twice that time. */
const stopNoticeMs = 1_000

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
      const noticesOver: Array<Promise<void>> = []
      for (const store of cluster.stores) {
        // One of the other two stores must be a target for the leader.
        await noticesOver.at(-2)
        load.take()
        const startMs = performance.now()
        await (signal === "SIGTERM" ? store.stop() : store.kill())
        noticesOver.push(Bun.sleep(stopNoticeMs))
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
