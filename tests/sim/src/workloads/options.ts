/**
 * The options of a run, drawn from the seed: sizes, times, and which faults happen how often. Each run has a random half of
 * the faults, because some bugs appear only without certain faults (swarm testing: Groce et al., 2012).
 */
import { defaultStoreConfig, leaseBoundMs } from "@reefkv/core"
import type { ClusterOptions, GroupOptions, StoreKind } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { type FaultName, faultNames } from "./faults.ts"
import { type GroupFaultName, groupFaultNames } from "./group/faults.ts"

const adminNames = [
  "split",
  "splitAtStore",
  "transferLeader",
  "transferLeaderAtStore",
  "movePeer",
  "addPeer",
  "removePeer",
  "addLearner",
  "scatter",
  "compactLog",
  "consistencyCheck",
  "allocId"
] as const
export type AdminName = (typeof adminNames)[number]

/** The approximate virtual time that a small run needs to start and to settle. */
const startMs = 2_000

export interface GroupTrouble {
  /** The faults of the scheduler group, each with its weight. */
  readonly faults: ReadonlyArray<readonly [GroupFaultName, number]>
  readonly everyMs: number
}

export interface RunOptions extends ClusterOptions {
  /** The faults of the run, each with its weight. */
  readonly faults: ReadonlyArray<readonly [FaultName, number]>
  readonly admin: ReadonlyArray<readonly [AdminName, number]>
  /** The average interval between requests to merge two adjacent regions. If undefined, no merges are requested. */
  readonly mergeEveryMs?: number | undefined
  readonly groupTrouble?: GroupTrouble | undefined
  /** If true, requests arrive late or twice while the clients work. late.ts sets this option and the next two. */
  readonly hasLateRequests?: boolean
  /** If true, transactions have the client's default timeouts, which are longer than the life of a lock. */
  readonly hasProductionTimeouts?: boolean
  /** If true, the checkers in checkers/leases check after every step that no lease can give an outdated read. */
  readonly checksLeases?: boolean
  /** If true, no client collects garbage. */
  readonly hasProductionHistory?: boolean
}

/** The longest safe lease if the leader's clock is slower by `drift`, and a voter's clock is faster by `drift`. */
export const longestLeaseMs = (store: Parameters<typeof leaseBoundMs>[0], drift: number): number =>
  Math.floor((leaseBoundMs(store) * (1 - drift)) / (1 + drift))

/**
 * Draws `StoreConfig.commitDelayMs`. Some orders of events occur only if commit indexes are sent immediately, and other
 * orders only if they are sent with the next entries.
 */
export const drawCommitDelayMs = (seed: number): number => new Rng(`commit delay ${seed}`).pick([0, 5])

/**
 * Draws the size of the scheduler group. 0 means a standalone scheduler, which runs different code than a group of one.
 */
const drawMembers = (seed: number): number => new Rng(`members ${seed}`).pick([0, 1, 3, 3, 3, 3, 5, 0])

/**
 * Draws the options of the scheduler group. `sharing` is the probability that members run on the machines of stores.
 * Members tick less often than stores, which makes a run cheaper. A failover then takes 0.2 to 0.8 seconds.
 */
export const drawGroup = (
  seed: number,
  drift: number,
  size = drawMembers(seed),
  sharing = 0.4
): GroupOptions | undefined => {
  if (size === 0) return undefined
  const rng = new Rng(`group ${seed}`)
  const ticks = { raftTickMs: rng.pick([25, 40]), electionTicks: 10 }
  const node = { seats: Math.max(3, size), replaceAfterMs: 1_000 }
  return {
    size,
    sharesMachines: rng.double() < sharing,
    member: {
      node: rng.chance(0.3) ? node : undefined,
      replica: {
        ...ticks,
        heartbeatTicks: 3,
        leaseMs: longestLeaseMs(ticks, drift),
        commitDelayMs: drawCommitDelayMs(seed),
        requestTimeoutMs: 1_000,
        storeHeartbeatIntervalMs: 200,
        logGcIntervalMs: 500,
        logGcCountLimit: rng.pick([20, 200]),
        logGcThreshold: rng.pick([5, 50]),
        snapshotChunkBytes: rng.pick([512, 8_192]),
        snapshotTimeoutMs: 2_000
      }
    }
  }
}

/**
 * Draws the scheduler group for a scripted scenario. Each member has its own machine, and only the scenario changes the
 * membership.
 */
export const drawCalmGroup = (seed: number, drift: number, size = drawMembers(seed)): GroupOptions | undefined => {
  const group = drawGroup(seed, drift, size, 0)
  return group && { ...group, member: { ...group.member, node: undefined } }
}

/**
 * Draws the faults of the scheduler group. They are infrequent, because each failover cancels all operators, and
 * operators need time to finish.
 */
const drawGroupTrouble = (seed: number): GroupTrouble => {
  const rng = new Rng(`group trouble ${seed}`)
  return {
    faults: groupFaultNames.filter(() => rng.chance(0.5)).map((name) => [name, 0.2 + rng.double()] as const),
    everyMs: rng.pick([700, 2_000, 5_000])
  }
}

/** Draws the sizes of the disks. Each size is ample for the data of a run. */
const drawDiskBytes = (seed: number): ReadonlyArray<number> => {
  const rng = new Rng(`disk sizes ${seed}`)
  return Array.from({ length: 5 }, () => rng.pick([2 ** 30, 2 ** 33, 2 ** 40]))
}

/** Half of the clusters consist of nodes. The others have separate schedulers, or stores of all kinds. */
export const drawStoreKinds = (seed: number): ReadonlyArray<StoreKind> => {
  const rng = new Rng(`store kinds ${seed}`)
  const mixed: ReadonlyArray<StoreKind> = ["node", "node", "separate", "separate", "plain"]
  const kinds = rng.pick<ReadonlyArray<StoreKind>>([["separate"], ["node"], ["node"], ["node"], mixed, mixed])
  return Array.from({ length: 9 }, () => rng.pick(kinds))
}

/**
 * The faults from which ordinary runs choose. `narrowLink` is only used by workloads that add it, such as
 * `narrow-links`.
 */
const commonFaults = faultNames.filter((name) => name !== "narrowLink")

export const drawOptions = (seed: number): RunOptions => {
  const rng = new Rng(`options ${seed}`)
  const coin = (): boolean => rng.chance(0.5)
  const faults = commonFaults.filter(coin).map((name) => [name, 0.2 + rng.double()] as const)
  const admin = adminNames.filter(coin).map((name) => [name, 0.2 + rng.double()] as const)
  const splitBytes = rng.pick([300, 600, 1_200])
  const calm = coin()
  const tickMs = rng.pick([10, 20])
  const electionTicks = rng.pick([8, 10, 12])
  const drift = rng.pick([0, 0.01, 0.03])
  return {
    seed,
    stores: rng.pick([3, 4, 4, 5]),
    clients: rng.pick([2, 4, 6]),
    keys: rng.pick([6, 12, 24]),
    troubleMs: rng.pick([4_000, 6_000, 8_000]),
    settleMs: 60_000,
    preemption: rng.pick([0, 0.01, 0.05]),
    faults,
    faultEveryMs: rng.pick([100, 200, 400]),
    admin,
    adminEveryMs: rng.pick([40, 120, 300]),
    mergeEveryMs: new Rng(`merges ${seed}`).pick([undefined, 60, 200, 600]),
    thinkMs: rng.pick([2, 10, 30]),
    valueBytesMax: rng.pick([20, 120]),
    swaps: coin(),
    wander: rng.pick([0, 0.1, 0.3]),
    network: {
      latencyMinMs: 0.2,
      latencyMaxMs: rng.pick([1, 3, 10]),
      loss: calm ? 0 : rng.pick([0.005, 0.02]),
      duplication: coin() ? 0 : 0.02,
      long: coin() ? 0 : 0.01,
      longMs: rng.pick([50, 300]),
      reorder: coin()
    },
    store: {
      ...defaultStoreConfig,
      raftTickMs: tickMs,
      heartbeatTicks: 2,
      commitDelayMs: drawCommitDelayMs(seed),
      electionTicks,
      leaseMs: longestLeaseMs({ raftTickMs: tickMs, electionTicks }, drift),
      requestTimeoutMs: 1_000,
      mailboxMax: rng.pick([64, 4_096]),
      proposalsMaxPerRegion: rng.pick([8, 1_024]),
      // Like the commit delay, this option has its own random stream, so that the other options of a seed stay the
      // same.
      openWritesMaxBytes: new Rng(`open writes ${seed}`).pick([500, defaultStoreConfig.openWritesMaxBytes]),
      regionMaxBytes: Math.floor(splitBytes * 1.5),
      regionSplitBytes: splitBytes,
      splitCheckIntervalMs: rng.pick([100, 1_000]),
      scanSliceEntries: rng.pick([2, 64]),
      regionHeartbeatIntervalMs: rng.pick([100, 400]),
      storeHeartbeatIntervalMs: 200,
      logGcIntervalMs: rng.pick([50, 500]),
      logGcCountLimit: rng.pick([20, 200]),
      logGcThreshold: rng.pick([5, 50]),
      snapshotChunkBytes: rng.pick([64, 1_024]),
      snapshotTimeoutMs: 2_000,
      maxInflightMessages: rng.pick([4, 64]),
      maxCommittedBytesPerReady: rng.pick([256, 65_536]),
      maxEntriesBytesPerMessage: rng.pick([256, 65_536]),
      stalePeerCheckMs: rng.pick([600, 2_000]),
      peerDownMs: 2_000,
      consistencyCheckIntervalMs: coin() ? 0 : 500,
      hibernateAfterTicks: coin() ? 0 : rng.pick([10, 30])
    },
    scheduler: {
      patrolIntervalMs: rng.pick([20, 100]),
      scheduleIntervalMinMs: rng.pick([20, 100]),
      scheduleIntervalMaxMs: 500,
      operatorResendMs: 400,
      leaderOperatorTimeoutMs: 2_000,
      regionOperatorTimeoutMs: 10_000,
      storeDisconnectedMs: 1_000,
      storeUnhealthyMs: 5_000,
      maxStoreDownMs: rng.pick([6_000, 60_000]),
      storePersistIntervalMs: 500,
      prepareTimeoutMs: 1_000,
      regionFlushIntervalMs: 300,
      // A group sometimes gets a long timestamp window. A deposed leader can only issue stale timestamps if its window
      // outlasts an election.
      tsoSaveIntervalMs: drawMembers(seed) === 0 ? 50 : new Rng(`window ${seed}`).pick([50, 300, 1_000]),
      idReserveStep: rng.pick([10, 1_000]),
      useJointConsensus: rng.chance(0.8),
      ...(new Rng(`merge checker ${seed}`).chance(0.3)
        ? { splitMergeIntervalMs: 1_000, hotRegionKeyRate: 100_000 }
        : {}),
      schedulers: coin() ? ["balance-leader", "balance-region"] : []
    },
    disk: { syncMaxMs: rng.pick([0, 1, 4]), writeMaxMs: rng.pick([0, 1, 5]) },
    diskBytes: drawDiskBytes(seed),
    storeKinds: drawStoreKinds(seed),
    clockDrift: drift,
    group: drawGroup(seed, drift),
    groupTrouble: drawMembers(seed) === 0 ? undefined : drawGroupTrouble(seed)
  }
}

/**
 * The Raft tick of small runs. Longer ticks make a run cheaper. An election then takes half a second instead of a
 * tenth, which is acceptable in a run of 15 seconds.
 */
const smallTickMs = 40

/** Options of a cheap run: 15 virtual seconds with about one fault per second. */
export const drawSmallOptions = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`small options ${seed}`)
  return {
    ...drawn,
    stores: 3,
    clients: 2,
    keys: 6,
    troubleMs: 15_000 - startMs,
    faultEveryMs: rng.pick([600, 1_200]),
    adminEveryMs: rng.pick([400, 800]),
    thinkMs: rng.pick([20, 60]),
    store: {
      ...drawn.store,
      raftTickMs: smallTickMs,
      leaseMs: longestLeaseMs({ raftTickMs: smallTickMs, electionTicks: drawn.store.electionTicks }, drawn.clockDrift),
      regionHeartbeatIntervalMs: 400,
      splitCheckIntervalMs: 1_000,
      logGcIntervalMs: 500,
      consistencyCheckIntervalMs: rng.pick([0, 2_000])
    },
    scheduler: { ...drawn.scheduler, patrolIntervalMs: 100, scheduleIntervalMinMs: 100 }
  }
}
