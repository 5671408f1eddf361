/** The rolling upgrade of a cluster from the previous release, and the way back. See runningCluster.ts. */
import { test } from "bun:test"
import { awaitCondition } from "@reefkv/node/testing"
import { previousRelease } from "./checkout.ts"
import { ctl } from "./releasedCluster.ts"
import { cannotRun, machines, startRelease, waitMs } from "./runningCluster.ts"

test.skipIf(cannotRun)(
  `no request fails while a scheduler and three stores of ${previousRelease.version} are upgraded and rolled back`,
  async () => {
    await using cluster = await startRelease()
    const { serves, start, startOld, stop, untilWell } = cluster
    const replace = async (app: string, machine: number, startNext: typeof start) => {
      await stop(`${app} ${machine}`)
      await serves(startNext(app, machine))
      await untilWell()
    }
    await cluster.begin()
    await replace("scheduler", 1, start)
    for (const machine of machines) await replace("store", machine, start)
    for (const machine of machines) await replace("store", machine, startOld)
    await replace("scheduler", 1, startOld)
    await cluster.stopWriters()
    await cluster.expectAllWrites([1])
  },
  300_000
)

test.skipIf(cannotRun)(
  `no request fails while three nodes of ${previousRelease.version} are upgraded and rolled back`,
  async () => {
    await using cluster = await startRelease()
    const { hostOf, schedulerOf, serves, start, startOld, stop, untilWell } = cluster
    const untilCtl = (...args: Array<string>) =>
      awaitCondition(`ctl ${args.join(" ")} succeeds`, () => ctl(machines.map(schedulerOf).join(), ...args), waitMs)
    await cluster.begin("node")
    for (const startNext of [start, startOld]) {
      for (const machine of machines) {
        await untilCtl("status", "--for-restart")
        await stop(`node ${machine}`)
        await serves(startNext("node", machine))
        await untilCtl("ready", `${hostOf(machine)}:20180`)
        await untilWell()
      }
    }
    await cluster.end()
  },
  300_000
)
