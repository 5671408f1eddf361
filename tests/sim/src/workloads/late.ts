/**
 * Derives the workloads `late/NAME`, which add late requests and paused clients (LateRequests.ts of the package `sim`) to the
 * workload `NAME`. They are separate workloads, so that the seeds of `NAME` keep their runs.
 */
import { defaultSchedulerConfig } from "@reefkv/scheduler"
import { Rng } from "@reefkv/sim"
import type { Workload } from "../Workload.ts"
import { longestLeaseMs, type RunOptions } from "./options.ts"

/** Long enough for several pauses that outlast a lock. */
const troubleMs = 14_000
/** Without faults of the stores, a long tick costs nothing, and makes a run several times cheaper. */
const calmTickMs = 200

/** Adds only the fault. */
export const late = (workload: Workload, change = (options: RunOptions, _rng: Rng) => options): Workload => ({
  name: `late/${workload.name}`,
  what: `the workload ${workload.name}, with requests that arrive late or twice, and clients that stand still`,
  options: (seed) => {
    const rng = new Rng(`late options ${seed}`)
    return change({ ...workload.options(seed), hasLateRequests: true }, rng)
  },
  play: workload.play
})

/**
 * Like `late`, for a workload that needs none of its own faults. Short timeouts, a short history and changing regions
 * each make a store refuse most late requests, so each seed keeps only some of them.
 */
export const lateAndCalmer = (workload: Workload): Workload =>
  late(workload, (drawn, rng) => {
    const slow = { ...drawn, troubleMs, thinkMs: rng.pick([60, 200]), hasProductionTimeouts: rng.chance(0.7) }
    const options = rng.chance(0.5) ? slow : withProductionHistory(slow)
    return rng.weighted([
      [() => withCalmRegions(withoutFaults(options)), 6],
      [() => withChangingRegions(withoutFaults(options)), 3],
      [() => ({ ...options, troubleMs: troubleMs / 2 }), 1]
    ])()
  })

const withProductionHistory = (options: RunOptions): RunOptions => {
  if (options.scheduler.gcLifeTimeMs === undefined) return options
  const { gcHoldMaxMs, gcLifeTimeMs } = defaultSchedulerConfig
  return { ...options, hasProductionHistory: true, scheduler: { ...options.scheduler, gcHoldMaxMs, gcLifeTimeMs } }
}

const withoutFaults = (options: RunOptions): RunOptions => {
  const ticks = { raftTickMs: calmTickMs, electionTicks: options.store.electionTicks }
  return {
    ...options,
    stores: 3,
    faults: [],
    group: undefined,
    groupTrouble: undefined,
    network: { ...options.network, loss: 0, long: 0 },
    store: {
      ...options.store,
      ...ticks,
      leaseMs: longestLeaseMs(ticks, options.clockDrift),
      regionHeartbeatIntervalMs: 1_000,
      logGcIntervalMs: 1_000,
      consistencyCheckIntervalMs: 0,
      // Regions change only on request.
      regionMaxBytes: 3 * 2 ** 20,
      regionSplitBytes: 2 * 2 ** 20
    },
    scheduler: {
      ...options.scheduler,
      splitMergeIntervalMs: defaultSchedulerConfig.splitMergeIntervalMs,
      schedulers: []
    }
  }
}

const withCalmRegions = (options: RunOptions): RunOptions => ({ ...options, admin: [], mergeEveryMs: undefined })

const withChangingRegions = (options: RunOptions): RunOptions => ({
  ...options,
  admin: [["splitAtStore", 1]],
  adminEveryMs: 400,
  mergeEveryMs: 400
})
