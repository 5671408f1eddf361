/** The upgrade to nodes. See runningCluster.ts. */
import { test } from "bun:test"
import { mkdirSync, renameSync } from "node:fs"
import { join } from "node:path"
import { previousRelease } from "./checkout.ts"
import { cannotRun, startRelease } from "./runningCluster.ts"

test.skipIf(cannotRun)(
  `no request fails while a cluster of ${previousRelease.version} becomes three nodes`,
  async () => {
    await using cluster = await startRelease()
    const { folder, serves, start, stop, untilWell } = cluster
    await cluster.begin()
    for (const machine of [3, 2, 1]) {
      await untilWell()
      const data = folder(`node-${machine}`)
      mkdirSync(data)
      for (const app of machine === 1 ? ["store", "scheduler"] : ["store"]) {
        await stop(`${app} ${machine}`)
        renameSync(folder(`${app}-${machine}`), join(data, app))
      }
      await serves(start("node", machine))
    }
    await cluster.end()
  },
  300_000
)
