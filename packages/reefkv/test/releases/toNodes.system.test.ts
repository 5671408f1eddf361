/** The upgrade to nodes. See runningCluster.ts. */
import { test } from "bun:test"
import { mkdirSync, renameSync } from "node:fs"
import { join } from "node:path"
import { cannotRun, machines, release, startRelease } from "./runningCluster.ts"

test.skipIf(cannotRun)(
  `no request fails while a cluster of ${release} becomes three nodes`,
  async () => {
    await using cluster = await startRelease()
    const { folder, hostOf, serves, start, stop, untilWell } = cluster
    await cluster.begin()
    for (const machine of [3, 2, 1]) {
      await untilWell()
      const data = folder(`node-${machine}`)
      mkdirSync(data)
      for (const app of machine === 1 ? ["store", "scheduler"] : ["store"]) {
        await stop(`${app} ${machine}`)
        renameSync(folder(`${app}-${machine}`), join(data, app))
      }
      await serves(start("node", machine, { data, host: hostOf(machine), peers: machines.map(hostOf).join() }))
    }
    await cluster.end()
  },
  300_000
)
