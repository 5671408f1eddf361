/** Starts TiKV or ReefKV with the same processes and the same number of replicas. */
import { mkdtemp, rm } from "node:fs/promises"
import { join } from "node:path"
import type { Child } from "../process/child.ts"
import { replicas, startReef } from "./reefkv.ts"
import type { Servers } from "./Servers.ts"
import type { Entrant } from "./systems.ts"
import { startTikv, tikvName } from "./tikv.ts"

/** Resolves when every region has its replicas. */
export const startServers = async ({ root, system }: Entrant, stores: number, parent: string): Promise<Servers> => {
  if (system === tikvName) return startTikv(stores, parent)
  const directory = await mkdtemp(join(parent, "reefkv-"))
  const schedulerFlags = { "schedule.max-replicas": String(Math.min(replicas, stores)) }
  const cluster = await startReef({ engine: system, directory, stores, root, schedulerFlags })
  await cluster.control.close()
  const children = () => [cluster.scheduler, ...cluster.stores.map(({ child }) => child)]
  const killed = new Set<Child>()
  const kill = async () => {
    const expected = children().filter((child) => !killed.has(child))
    const ended = expected.find((child) => !child.isRunning())
    for (const child of expected) killed.add(child)
    await Promise.all(expected.map((child) => child.stop("SIGKILL")))
    // A server that has crashed would look cheap, so the run fails with its last output.
    await ended?.finished()
  }
  return {
    address: cluster.schedulerAddress,
    dataDirectories: cluster.stores.map((_, i) => join(directory, `store-${i + 1}`)),
    pids: () => children().map(({ pid }) => pid),
    kill,
    startAgain: async () => {
      await cluster.startSchedulerAgain()
      await Promise.all(cluster.stores.map((_, i) => cluster.startAgain(i)))
    },
    [Symbol.asyncDispose]: async () => {
      await kill()
      await rm(directory, { recursive: true })
    }
  }
}
