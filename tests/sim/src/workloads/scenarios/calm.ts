/**
 * Scenarios run on a calm cluster: there are no random faults, and the scheduler plans no operators during the plot. The seed
 * decides times, the order of events and preemption, so it is useful to run a scenario with many seeds.
 */
import { defaultStoreConfig, type StoreConfig } from "@reefkv/core"
import type { SchedulerConfig } from "@reefkv/scheduler"
import { Rng } from "@reefkv/sim"
import type { Workload } from "../../Workload.ts"
import { drawCalmGroup, drawCommitDelayMs, drawStoreKinds, type RunOptions } from "../options.ts"
import type { Scene } from "./stage.ts"
import { Steps } from "./steps.ts"

export interface CalmChange {
  readonly stores?: number
  readonly storeRecords?: RunOptions["storeRecords"]
  /** The kinds of the stores. By default they are drawn from the seed. */
  readonly storeKinds?: RunOptions["storeKinds"]
  readonly apiVersion?: RunOptions["apiVersion"]
  readonly keys?: number
  readonly thinkMs?: number
  readonly swaps?: boolean
  /** As in `RunOptions`. */
  readonly checksLeases?: boolean
  /** As in `RunOptions`. */
  readonly wander?: number
  readonly store?: Partial<StoreConfig>
  readonly scheduler?: Partial<SchedulerConfig>
  /**
   * Runs the scheduler as a group with this many members, each on its own machine. By default the scheduler is a single
   * process.
   */
  readonly members?: number
  readonly network?: Partial<RunOptions["network"]>
  readonly disk?: Partial<RunOptions["disk"]>
}

const raftTickMs = 10
const electionTicks = 10
/** Shortest time between the last message of a leader and an election. */
export const electionMs = raftTickMs * electionTicks
export const leaseMs = 80

export const calmOptions = (seed: number, change: CalmChange = {}): RunOptions => {
  const rng = new Rng(`calm options ${seed}`)
  const options: RunOptions = {
    seed,
    stores: change.stores ?? 3,
    ...(change.storeRecords && { storeRecords: change.storeRecords }),
    storeKinds: change.storeKinds ?? drawStoreKinds(seed),
    ...(change.apiVersion && { apiVersion: change.apiVersion }),
    checksLeases: change.checksLeases ?? false,
    clients: 0,
    keys: change.keys ?? 3,
    troubleMs: 0,
    settleMs: 30_000,
    preemption: rng.pick([0, 0.01, 0.05]),
    faults: [],
    faultEveryMs: 1_000,
    admin: [],
    adminEveryMs: 1_000,
    thinkMs: change.thinkMs ?? 10,
    valueBytesMax: 20,
    swaps: change.swaps ?? false,
    wander: change.wander ?? 0,
    network: {
      latencyMinMs: 0.2,
      latencyMaxMs: rng.pick([0.5, 1, 3]),
      loss: 0,
      duplication: rng.pick([0, 0.02]),
      long: 0,
      longMs: 0,
      reorder: rng.chance(0.5),
      ...change.network
    },
    store: {
      ...defaultStoreConfig,
      raftTickMs,
      heartbeatTicks: 2,
      commitDelayMs: drawCommitDelayMs(seed),
      electionTicks,
      leaseMs,
      requestTimeoutMs: 1_000,
      splitCheckIntervalMs: 50,
      regionHeartbeatIntervalMs: 100,
      storeHeartbeatIntervalMs: 200,
      logGcIntervalMs: 50,
      snapshotTimeoutMs: 4_000,
      snapshotChunkBytes: rng.pick([64, 1_024]),
      stalePeerCheckMs: 2_000,
      peerDownMs: 2_000,
      hibernateAfterTicks: 0,
      ...change.store
    },
    scheduler: {
      patrolIntervalMs: 50,
      scheduleIntervalMinMs: 50,
      scheduleIntervalMaxMs: 500,
      operatorResendMs: 400,
      leaderOperatorTimeoutMs: 2_000,
      regionOperatorTimeoutMs: 10_000,
      storeDisconnectedMs: 1_000,
      storeUnhealthyMs: 30_000,
      maxStoreDownMs: 60_000,
      prepareTimeoutMs: 1_000,
      regionFlushIntervalMs: 300,
      tsoSaveIntervalMs: 50,
      schedulers: [],
      ...change.scheduler
    },
    disk: { syncMaxMs: rng.pick([0, 1, 2]), writeMaxMs: rng.pick([0, 1, 2]), ...change.disk },
    clockDrift: rng.pick([0, 0.01])
  }
  return { ...options, group: drawCalmGroup(seed, options.clockDrift, change.members ?? 0) }
}

/** A scripted test (the "plot") on a calm cluster. */
export interface Scenario {
  /** The guarantee that the scenario checks. */
  readonly what: string
  readonly options?: CalmChange
  readonly plot: (s: Steps, scene: Scene) => void
}
/** Scenarios keyed by name, without the folder prefix. */
export type Scenarios = Readonly<Record<string, Scenario>>

/**
 * Turns scenarios into workloads named `folder/name`. Each workload starts the cluster, halts scheduling, runs the
 * scenario's plot, and then lets the cluster repair any damage that the plot left.
 */
export const workloadsOf = (
  folder: string,
  scenarios: Scenarios,
  optionsOf: (seed: number, change?: CalmChange) => RunOptions = calmOptions
): Array<Workload> =>
  Object.entries(scenarios).map(([name, { what, options, plot }]) => ({
    name: `${folder}/${name}`,
    what,
    options: (seed) => optionsOf(seed, options),
    play: (run) => {
      run.start()
      const steps = new Steps(run)
      steps.haltScheduling(true)
      plot(steps, steps.scene())
      steps.end()
    }
  }))

/** A timeout that is longer than any plot, so that no request is answered only because of its timeout. */
export const noDeadline = { requestTimeoutMs: 60_000 } as const
/** Store options that prevent automatic log compaction, so that only the plot compacts the log. */
export const keepLog = { logGcCountLimit: 10_000, logGcThreshold: 5_000 } as const

/** The options of `weak/…`: the seed decides whether groups hibernate, and whether clients use compare-and-swap. */
export const weakOptions = (seed: number, change: CalmChange = {}): RunOptions => {
  const rng = new Rng(`weak options ${seed}`)
  const store = { hibernateAfterTicks: rng.pick([0, 30]), ...keepLog, ...change.store }
  return { ...calmOptions(seed, { ...change, store }), keys: 6, swaps: rng.chance(0.5), clients: 3 }
}
