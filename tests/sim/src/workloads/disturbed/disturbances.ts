/**
 * Disturbances: temporary faults that destroy no data. Each entry defines the fault, and a limit on the replica moves
 * that it may cause.
 */
import type { ReadFault, Rng, SimDisk, SimStore } from "@reefkv/sim"
import { type End, type Fault, faults, killed, stopped } from "../faults.ts"
import { bytesOf } from "../scenarios/steps.ts"
import type { Callers } from "./Callers.ts"

export interface Scene {
  readonly victims: ReadonlyArray<SimStore>
  readonly callers: Callers
}

export interface Disturbance {
  readonly what: string
  /** The seed picks one of these numbers of disturbed machines. */
  readonly victims: ReadonlyArray<number>
  /** The seed picks one of these numbers of stores. With three, a replica has no other store to move to. */
  readonly stores: ReadonlyArray<number>
  /** `repeats` is the range for the number of repetitions. `pauseMs` is the range for the pause between them. */
  readonly repeats: readonly [min: number, max: number]
  readonly pauseMs: readonly [min: number, max: number]
  readonly fault: (scene: Scene) => Fault
  /** The maximum number of replicas that may be created, per region and per disturbed machine. */
  readonly movesMax: (repeats: number) => number
  /** If true, the cluster may need a restart of the victims to recover. */
  readonly mayNeedRestart?: boolean
  /** If true, the scheduler is a single process. Otherwise some seeds have a group on the machines of the stores. */
  readonly hasLoneScheduler?: boolean
  readonly hasLargeRows?: boolean
}

const all =
  (ends: ReadonlyArray<End>): End =>
  () => {
    for (const end of ends) end()
  }

/**
 * Returns the disks of a machine: the store's, and that of a scheduler on the same machine, whose files are on the same
 * device.
 */
const disksOf = ({ beside, disk }: SimStore): ReadonlyArray<SimDisk> => (beside ? [disk, beside.disk] : [disk])

/**
 * Builds a fault that makes reads fail. Sometimes the fault also restarts a victim, because a starting store reads data
 * that a running store has in memory.
 */
const failingReads =
  (lastsMs: Fault["lastsMs"], draw: (rng: Rng) => ReadonlyArray<ReadFault>) =>
  ({ victims }: Scene): Fault => ({
    lastsMs,
    begin: ({ regions }, rng) => {
      // Allow damaged replicas on the victims. The limit on moves and the status check catch replicas that are halted
      // needlessly.
      regions.mayBeDamaged = (storeId) => victims.some((victim) => victim.storeId === storeId)
      const drawn = draw(rng)
      const ends = victims.flatMap(disksOf).flatMap((disk) => drawn.map((fault) => disk.readErrors.add(fault)))
      if (rng.chance(0.25)) killed(rng.pick(victims), false)()
      return all(ends)
    }
  })

const drawOutage = (rng: Rng): ReadonlyArray<ReadFault> =>
  rng.pick<ReadonlyArray<ReadFault>>([
    [{ of: "data" }, { of: "log" }],
    [{ of: "data" }],
    [{ of: "log" }],
    [{ of: "check" }],
    [{ of: "data", rows: { cf: rng.pick(["raw", "write"]), start: bytesOf("b"), end: bytesOf("d") } }]
  ])

/** Files of another program fill the victim's disk up to this share. */
const fillTo = ({ disk }: SimStore, usedRatio: number): void => {
  disk.otherBytes = Math.max(0, disk.otherBytes + Math.ceil((usedRatio - disk.usedRatio) * disk.capacityBytes))
}
const filling =
  (high: number, low: number) =>
  ({ victims: [victim] }: Scene): Fault => ({
    lastsMs: [5_000, 10_000],
    begin: () => {
      fillTo(victim!, high)
      return () => fillTo(victim!, low)
    }
  })

const ofOneMachine = {
  victims: [1],
  stores: [3, 4],
  repeats: [2, 4],
  pauseMs: [500, 6_000],
  movesMax: () => 0
} as const
/**
 * Defaults for faults of one disk. The scheduler may move each replica twice: away from the faulty store, and back to
 * it. More moves fail the test, even if the disk fills up and is freed several times.
 */
const ofOneDisk = { victims: [1], stores: [4], repeats: [2, 4], pauseMs: [6_000, 10_000], movesMax: () => 2 } as const

export const disturbances = {
  "read-errors": {
    ...ofOneMachine,
    what: "single reads of data, of the Raft log or of a check fail, on one machine or on two",
    victims: [1, 2],
    fault: failingReads([2_000, 4_000], (rng) => [
      { of: rng.pick(["data", "check", "check", "log"]), after: rng.pick([0, rng.below(20)]), count: 1 }
    ])
  },
  "read-outages": {
    ...ofOneMachine,
    what: "reads fail for some seconds, on one machine or on two",
    victims: [1, 2],
    repeats: [1, 3],
    fault: failingReads([1_000, 14_000], drawOutage),
    // Each outage may cause one move, because a replica is replaced if one of its pages stays unreadable.
    movesMax: (repeats) => repeats,
    mayNeedRestart: true
  },
  "scheduler-read-errors": {
    ...ofOneMachine,
    what: "a read fails while the only scheduler checks its records after a restart",
    victims: [0],
    hasLoneScheduler: true,
    fault: () => ({
      lastsMs: [2_000, 4_000],
      begin: (cluster, rng) => {
        faults.schedulerRestart.begin(cluster)
        return cluster.scheduler.disk.readErrors.add({ of: "check", after: rng.below(3), count: 1 })
      }
    })
  },
  "full-disk": {
    ...ofOneDisk,
    what: "a disk fills up completely, and empties",
    fault: filling(1, 0.3)
  },
  "nearly-full-disk": {
    ...ofOneDisk,
    what: "a disk moves between 79% and 81%, around the limit at which replicas leave it",
    fault: filling(0.81, 0.79)
  },
  "slow-link": {
    ...ofOneMachine,
    what: "the links between one machine and the others are slow or narrow",
    fault: ({ victims: [victim] }) => ({
      lastsMs: [2_000, 10_000],
      begin: ({ network, stores }, rng) => {
        const [delayMs, bytesPerSecond] = rng.pick([[50], [400], [1_500], [0, 1_000], [100, 10_000]] as const)
        const isInbound = rng.chance(0.5)
        for (const { host } of stores.filter((one) => one !== victim)) {
          const [from, to] = isInbound ? [host, victim!.host] : [victim!.host, host]
          network.slowDown(from, to, delayMs)
          network.limitBandwidth(from, to, bytesPerSecond)
        }
        return () => network.heal()
      }
    })
  },
  "slow-client": {
    ...ofOneMachine,
    what: "a client lists large rows over a slow link, while another one lists them over a fast link",
    victims: [0],
    hasLargeRows: true,
    repeats: [1, 2],
    fault: ({ callers }) => ({
      lastsMs: [20_000, 25_000],
      begin: (_cluster, rng) => callers.listSlowly(rng.pick([20_000, 100_000]))
    })
  },
  pauses: {
    ...ofOneMachine,
    what: "the processes of a machine are paused",
    fault: ({ victims: [victim] }) => ({
      lastsMs: [300, 12_000],
      begin: () => {
        victim!.host.pause()
        return () => victim!.host.resume()
      }
    })
  },
  restarts: {
    ...ofOneMachine,
    what: "the processes of a machine are stopped or killed, and started again, every few seconds",
    repeats: [6, 12],
    pauseMs: [100, 2_500],
    fault: ({ victims: [victim] }) => ({
      lastsMs: [1, 500],
      begin: (cluster, rng) => (rng.chance(0.5) ? stopped(cluster, victim!) : killed(victim!, rng.chance(0.5)))
    })
  }
} satisfies Readonly<Record<string, Disturbance>>
