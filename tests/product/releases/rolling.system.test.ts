/** The upgrade of a running cluster from the previous release, and the way back. See runningCluster.ts. */
import { test } from "bun:test"
import { mkdirSync, renameSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { ciOrHunt, huntTest } from "../../../scripts/sample.ts"
import { previousRelease } from "./checkout.ts"
import { ctl } from "./releasedCluster.ts"
import { cannotRun, machines, startRelease, waitMs } from "./runningCluster.ts"

const { version } = previousRelease
const timeoutMs = 300_000

/** Replaces the nodes one after the other, with the checks of the guide. */
const replaceNodes = async (cluster, some: ReadonlyArray<number>, startNext) => {
  const { hostOf, schedulerOf, serves, stop, untilWell } = cluster
  const untilCtl = (...args: Array<string>) =>
    awaitCondition(`ctl ${args.join(" ")} succeeds`, () => ctl(machines.map(schedulerOf).join(), ...args), waitMs)
  for (const machine of some) {
    await untilCtl("status", "--for-restart")
    await stop(`node ${machine}`)
    await serves(startNext("node", machine))
    await untilCtl("ready", `${hostOf(machine)}:20180`)
    await untilWell()
  }
}

test.skipIf(cannotRun)(
  `no request fails while a cluster of ${version} becomes three nodes, and nodes go back and forth`,
  async () => {
    await using cluster = await startRelease()
    const { folder, serves, start, startOld, stop, untilWell } = cluster
    await cluster.begin()
    for (const machine of [3, 2, 1]) {
      const data = folder(`node-${machine}`)
      mkdirSync(data)
      for (const app of machine === 1 ? ["store", "scheduler"] : ["store"]) {
        await stop(`${app} ${machine}`)
        renameSync(folder(`${app}-${machine}`), join(data, app))
      }
      await serves(start("node", machine))
      await untilWell()
    }
    await cluster.untilThreeVote()
    for (const startNext of [startOld, start]) await replaceNodes(cluster, ciOrHunt([1], [1, 2]), startNext)
    await cluster.end()
  },
  timeoutMs
)

huntTest.skipIf(cannotRun)(
  `no request fails while three nodes of ${version} are upgraded and rolled back`,
  async () => {
    await using cluster = await startRelease()
    await cluster.begin("node")
    for (const startNext of [cluster.start, cluster.startOld]) await replaceNodes(cluster, machines, startNext)
    await cluster.end()
  },
  timeoutMs
)

huntTest.skipIf(cannotRun)(
  `no request fails while a scheduler and three stores of ${version} are upgraded and rolled back`,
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
  timeoutMs
)
