/** The cluster of a simulation: three stores and a scheduler. */

import { defaultStoreConfig } from "@reefkv/core"
import { Cluster, type ClusterOptions } from "@reefkv/sim"
import { isVoter } from "@reefkv/wire"
import type { Driver } from "./Driver.ts"

const stores = 3
const startMsMax = 60_000

/**
 * The cluster's options. An election takes about as long as in production. Periodic work runs less often, so that
 * virtual waiting costs little real time.
 */
const optionsOf = (seed: number, latencyMaxMs: number): ClusterOptions => ({
  seed,
  stores,
  apiVersion: "DUAL",
  hasProductionTimes: true,
  network: { latencyMinMs: 0.2, latencyMaxMs, loss: 0, duplication: 0, long: 0, longMs: 0, reorder: false },
  disk: { syncMaxMs: 1, writeMaxMs: 0 },
  clockDrift: 0,
  store: {
    ...defaultStoreConfig,
    raftTickMs: 250,
    heartbeatTicks: 2,
    electionTicks: 6,
    leaseMs: 1_200,
    hibernateAfterTicks: 12,
    storeHeartbeatIntervalMs: 5_000,
    splitCheckIntervalMs: 10_000,
    logGcIntervalMs: 10_000,
    consistencyCheckIntervalMs: 0,
    scrubIntervalMs: 0
  },
  scheduler: {
    patrolIntervalMs: 1_000,
    scheduleIntervalMinMs: 5_000,
    regionFlushIntervalMs: 10_000,
    splitMergeIntervalMs: 20_000,
    schedulers: []
  },
  // The remaining options are read only by the workloads of the simulator's own tests.
  clients: 0,
  keys: 0,
  troubleMs: 0,
  settleMs: 0,
  preemption: 0,
  faultEveryMs: 0,
  adminEveryMs: 0,
  thinkMs: 0,
  valueBytesMax: 0,
  swaps: false,
  wander: 0
})

export const startCluster = async (driver: Driver): Promise<Cluster> => {
  const { world } = driver
  const cluster = new Cluster(world, optionsOf(world.seed, world.rng("latency").pick([0.5, 2, 8])))
  // Remove the invariant checkers, because they test ReefKV and not the application.
  cluster.checkers.length = 0
  cluster.startProcesses()
  const isReplicated = (): boolean =>
    cluster.knownRegions().length > 0 &&
    cluster.knownRegions().every(({ peers }) => peers.length === stores && peers.every(isVoter))
  if (!(await driver.poll(isReplicated, () => startMsMax))) throw world.fail("the cluster has not started")
  return cluster
}
