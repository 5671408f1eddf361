/** What happens to the cluster during a phase. Each trouble runs until it is stopped, and says then what it has done. */
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { Route } from "../cluster/control.ts"
import type { ReefCluster } from "../cluster/reefkv.ts"
import { spawnChild } from "../process/child.ts"
import { keyOf } from "../process/seeded.ts"

export type Trouble = (cluster: ReefCluster, directory: string) => { stop(): Promise<string> }

/** Repeats `step` with a pause until it is stopped. */
const repeated = (pauseMs: number, step: (round: number) => Promise<void>) => {
  let stopped = false
  const run = async (): Promise<void> => {
    for (let round = 0; !stopped; round++) {
      await step(round)
      await Bun.sleep(pauseMs)
    }
  }
  const running = run()
  return async (): Promise<void> => {
    stopped = true
    await running
  }
}

/** Another process writes to the same disk, and syncs after each megabyte. */
export const busyDisk: Trouble = (_, directory) => {
  const program = fileURLToPath(new URL("writeAndSync.ts", import.meta.url))
  const child = spawnChild("the process that writes", [process.execPath, program, join(directory, "written")])
  return {
    stop: async () => {
      await child.stop()
      return "another process wrote to the same disk, with a sync after each megabyte"
    }
  }
}

const heldMs = 300
const betweenHoldsMs = 700

/** The system stops the process of the store with most leaders, and continues it. For its clients it is a disk that hangs. */
export const haltingStore: Trouble = (cluster) => {
  let holds = 0
  const stop = repeated(betweenHoldsMs, async () => {
    const pid = pidOfBusiest(cluster, await cluster.control.regions())
    process.kill(pid, "SIGSTOP")
    await Bun.sleep(heldMs)
    process.kill(pid, "SIGCONT")
    holds++
  })
  return {
    stop: async () => {
      await stop()
      return `the store with most leaders stood still ${holds} times, for ${heldMs} ms each`
    }
  }
}

const pidOfBusiest = ({ stores }: ReefCluster, routes: ReadonlyArray<Route>): number => {
  const leaders = (address: string): number => routes.filter((route) => route.address === address).length
  return stores.toSorted((a, b) => leaders(b.address) - leaders(a.address))[0]!.child.pid
}

/** metapb.PeerRole. A region that has other peers is still being changed. */
const voter = 0
const betweenMovesMs = 100

/**
 * Repeats three steps: splits a region, moves a leader, removes a follower. The scheduler adds the missing follower again, with
 * a snapshot.
 */
export const moves =
  (keys: number): Trouble =>
  (cluster) => {
    const done = { splits: 0, leaders: 0, followers: 0 }
    const ask = async (name: string, regionId: number, rest: object): Promise<boolean> => {
      const response = await fetch(`http://${cluster.schedulerAddress}/pd/api/v1/operators`, {
        proxy: false,
        method: "POST",
        body: JSON.stringify({ name, region_id: regionId, ...rest })
      })
      return response.ok
    }
    const stop = repeated(betweenMovesMs, async (round) => {
      const routes = await cluster.control.regions()
      const route = routes[round % Math.max(1, routes.length)]
      // A region without a leader: the scheduler hears of the new one soon.
      if (route === undefined) return
      const { leader, region } = route
      const follower = region.peers.find(({ id }) => id !== leader.id)
      if (follower === undefined) return
      const { storeId } = follower
      if (round % 3 === 0) {
        await cluster.control.split([keyOf(Math.floor((keys * ((round * 7) % 97)) / 97))])
        done.splits++
      } else if (round % 3 === 1) {
        if (await ask("transfer-leader", region.id, { to_store_id: storeId })) done.leaders++
      } else if (region.peers.length === cluster.stores.length && region.peers.every(({ role }) => role === voter)) {
        if (await ask("remove-peer", region.id, { store_id: storeId })) done.followers++
      }
    })
    return {
      stop: async () => {
        await stop()
        return `splits: ${done.splits}, moved leaders: ${done.leaders}, followers removed and added again: ${done.followers}`
      }
    }
  }
