/** The upgrade of a running cluster from the previous release, and the way back by a replaced node. See runningCluster.ts. */
import { expect, test } from "bun:test"
import { mkdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, directoryBytes } from "@reefkv/node/testing"
import { huntTest } from "../../../scripts/sample.ts"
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
  `no request fails while a cluster of ${version} becomes three nodes`,
  async () => {
    await using cluster = await startRelease()
    const { folder, serves, start, stop, untilWell } = cluster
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
    await cluster.end()
  },
  timeoutMs
)

huntTest.skipIf(cannotRun)(
  `no request fails while three nodes of ${version} are upgraded, and one goes back first`,
  async () => {
    await using cluster = await startRelease()
    await cluster.begin("node")
    await replaceNodes(cluster, [3], cluster.start)
    const directory = cluster.folder("node-3")
    await cluster.stop("node 3")
    const before = directoryBytes(directory)
    expect((await cluster.startOld("node", 3).awaitEnd()).stderr).toContain("use the newer program")
    expect(directoryBytes(directory)).toEqual(before)
    rmSync(directory, { recursive: true })
    await cluster.serves(cluster.startOld("node", 3))
    await cluster.untilWell()
    await replaceNodes(cluster, machines, cluster.start)
    await cluster.end()
  },
  timeoutMs
)

huntTest.skipIf(cannotRun)(
  `no request fails while a scheduler and three stores of ${version} are upgraded`,
  async () => {
    await using cluster = await startRelease()
    const { serves, start, stop, untilWell } = cluster
    const replace = async (app: string, machine: number) => {
      await stop(`${app} ${machine}`)
      await serves(start(app, machine))
      await untilWell()
    }
    await cluster.begin()
    await replace("scheduler", 1)
    for (const machine of machines) await replace("store", machine)
    await cluster.stopWriters()
    await cluster.expectAllWrites([1])
  },
  timeoutMs
)
