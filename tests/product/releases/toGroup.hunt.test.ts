/** The upgrade with separate processes. See runningCluster.ts. */
import { test } from "bun:test"
import { awaitCondition } from "@reefkv/node/testing"
import { previousRelease } from "./checkout.ts"
import { cannotRun, machines, startRelease, waitMs } from "./runningCluster.ts"

test.skipIf(cannotRun)(
  `no request fails while a cluster of ${previousRelease.version} grows to three schedulers`,
  async () => {
    await using cluster = await startRelease()
    const { schedulerOf, serves, start, stop, untilWell } = cluster
    await cluster.begin()
    const all = machines.map(schedulerOf).join()
    const group = { "server.initial-cluster": all }
    for (const machine of [2, 3]) start("scheduler", machine, group)
    for (const machine of [2, 3]) {
      await awaitCondition("it waits", () => fetch(`http://${schedulerOf(machine)}/ready`, { proxy: false }), waitMs)
    }
    await stop("scheduler 1")
    await serves(start("scheduler", 1, group))
    for (const machine of machines) {
      await untilWell()
      await stop(`store ${machine}`)
      await serves(start("store", machine, { "pd.endpoints": all }))
    }
    await cluster.end()
  },
  300_000
)
