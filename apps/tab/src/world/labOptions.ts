/**
 * The cluster of the page: production's defaults, with sizes and times that a person can watch. A region splits at a few kilobytes
 * instead of 96 MiB, and a store counts as gone after seconds instead of half an hour.
 */
import { defaultStoreConfig } from "@reefkv/core"
import type { ClusterOptions } from "@reefkv/sim"
import { storesMax } from "./protocol.ts"

export const labOptions = (seed: number): ClusterOptions => ({
  seed,
  stores: storesMax,
  // Only the simulator's own workloads use these.
  clients: 0,
  keys: 0,
  troubleMs: 0,
  settleMs: 0,
  preemption: 0.01,
  faultEveryMs: 0,
  adminEveryMs: 0,
  thinkMs: 0,
  valueBytesMax: 0,
  swaps: false,
  wander: 0,
  network: {
    latencyMinMs: 0.5,
    latencyMaxMs: 3,
    loss: 0,
    duplication: 0,
    long: 0,
    longMs: 0,
    reorder: false
  },
  store: {
    ...defaultStoreConfig,
    raftTickMs: 100,
    heartbeatTicks: 2,
    electionTicks: 10,
    leaseMs: 850,
    requestTimeoutMs: 3_000,
    regionMaxBytes: 6_000,
    regionSplitBytes: 4_000,
    splitCheckIntervalMs: 500,
    regionHeartbeatIntervalMs: 500,
    storeHeartbeatIntervalMs: 500,
    logGcIntervalMs: 2_000,
    logGcCountLimit: 200,
    snapshotChunkBytes: 1_024,
    snapshotTimeoutMs: 5_000,
    stalePeerCheckMs: 5_000,
    peerDownMs: 3_000,
    scrubIntervalMs: 3_000,
    // A silent group would look like a dead one.
    hibernateAfterTicks: 0
  },
  scheduler: {
    patrolIntervalMs: 200,
    scheduleIntervalMinMs: 200,
    scheduleIntervalMaxMs: 1_000,
    operatorResendMs: 800,
    storeDisconnectedMs: 2_000,
    storeUnhealthyMs: 6_000,
    maxStoreDownMs: 15_000,
    storePersistIntervalMs: 1_000,
    prepareTimeoutMs: 2_000,
    regionFlushIntervalMs: 500
  },
  disk: { syncMaxMs: 2, writeMaxMs: 1 },
  clockDrift: 0.01
})
