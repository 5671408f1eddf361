/** The rolling upgrade from earlier releases, and the way back. See runningCluster.ts. */
import { test } from "bun:test"
import { hasCommit } from "./checkout.ts"
import { cannotRun, startRelease } from "./runningCluster.ts"

const releases = ["906a403c", "7d13fa79", "fcf6233d", "8ea99af8", "644d2310"]

test.skipIf(cannotRun || !releases.every(hasCommit)).each(releases)(
  "no request fails while a cluster of %s is upgraded, and partly rolled back",
  async (previous) => {
    await using cluster = await startRelease(previous)
    const { serves, start, startOld, stop, untilWell } = cluster
    const replace = async (app: string, machine: number, version: "today" | "previous") => {
      await stop(`${app} ${machine}`)
      await (version === "today" ? serves(start(app, machine)) : startOld(app, machine))
      await untilWell()
    }
    await cluster.begin()
    await replace("scheduler", 1, "today")
    for (const machine of [1, 2, 3]) await replace("store", machine, "today")
    await replace("store", 1, "previous")
    await replace("scheduler", 1, "previous")
    await cluster.stopWriters()
    await cluster.expectAllWrites([1])
  },
  300_000
)
