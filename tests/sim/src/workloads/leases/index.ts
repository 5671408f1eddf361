/**
 * The workloads `leases/…` search for reads of old or missing rows. They have the faults of faults.ts, which no other
 * workload has, and check the causes of a wrong read after every step (checkers/leases, checkers/servedRows.ts).
 */
import { Rng } from "@reefkv/sim"
import { checkServedRows } from "../../checkers/servedRows.ts"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { keyName } from "../KvClient.ts"
import { drawCalmGroup, drawSmallOptions, type RunOptions } from "../options.ts"
import { beginTrouble } from "../trouble.ts"
import { rawClient, replicaReader } from "./clients.ts"
import { Counters } from "./counters.ts"
import { beginStirring, type Weights } from "./stirring.ts"

interface Shape {
  readonly stores: number
  readonly voters: number
  /** The possible sizes of the scheduler group. 0 is a single scheduler. */
  readonly members: ReadonlyArray<number>
  readonly faultEveryMs: ReadonlyArray<number>
}

const never = 2 ** 40
/** The share of the runs without leases. Only these keep the checkers on during pauses that stop both clocks. */
const withoutLeases = 0.1

const draw = (seed: number, { faultEveryMs, members, stores, voters }: Shape): RunOptions => {
  const drawn = drawSmallOptions(seed)
  const rng = new Rng(`lease options ${seed}`)
  const lease = new Rng(`without leases ${seed}`).chance(withoutLeases) ? { leaseMs: 0 } : {}
  const group = drawCalmGroup(seed, drawn.clockDrift, rng.pick(members))
  return {
    ...drawn,
    checksLeases: true,
    stores,
    troubleMs: 10_000,
    thinkMs: rng.pick([100, 300, 2_000]),
    faults: [],
    faultEveryMs: rng.pick(faultEveryMs),
    admin: [],
    mergeEveryMs: undefined,
    groupTrouble: undefined,
    group: group && {
      ...group,
      spares: 0,
      member: { ...group.member, replica: { ...group.member.replica, ...lease } }
    },
    network: { ...drawn.network, loss: 0 },
    store: {
      ...drawn.store,
      ...lease,
      heartbeatTicks: rng.pick([2, 3]),
      mailboxMax: 4_096,
      proposalsMaxPerRegion: 1_024,
      openWritesMaxBytes: never,
      regionMaxBytes: never,
      regionSplitBytes: never / 2,
      maxCommittedBytesPerReady: rng.pick([256, 256, 65_536]),
      snapshotChunkBytes: 1_024,
      consistencyCheckIntervalMs: 0
    },
    scheduler: { ...drawn.scheduler, maxReplicas: voters, maxStoreDownMs: 60_000, schedulers: [] }
  }
}

const play =
  (weights: Weights, aim: "stores" | "schedulers") =>
  (run: Run): void => {
    const { options, rng } = run
    run.start()
    const readsFollowers = rng.chance(0.3)
    const reader = rng.chance(0.3) ? replicaReader(run) : undefined
    // The markers sort before the clients' keys or directly after a split key, so that every region has one.
    checkServedRows(run, ["a", ...Array.from({ length: options.keys }, (_, i) => `${keyName(i)} marker`)])
    const stopStirring = beginStirring(run, weights, aim)
    const { stop } = beginTrouble(run, {
      acting: (i) => (i === 1 ? reader : undefined) ?? rawClient(run, `c${i}`, readsFollowers)
    })
    run.forMs(options.troubleMs)
    stopStirring()
    stop()
  }

const ofElections: Weights = {
  transfer: 4,
  replay: 3,
  stallLink: 3,
  stallLinks: 2,
  stallKinds: 3,
  cut: 1,
  pause: 1,
  suspend: 1,
  stepClock: 1,
  applySlowly: 0.5,
  appendSlowly: 0.5,
  kill: 1.5,
  killThenPowerLoss: 0.5,
  restart: 0.3
}
const ofRegions: Weights = {
  ...Object.fromEntries(Object.entries(ofElections).map(([name, weight]) => [name, weight / 4])),
  split: 2,
  splits: 2,
  merge: 3,
  addPeer: 3,
  removePeer: 2,
  burst: 2,
  applySlowly: 2,
  stallLink: 3,
  stallSnapshots: 2
}
const ofPauses: Weights = { freeze: 30, stepClock: 1, transfer: 1, kill: 0.5 }

const drawForPauses = (seed: number): RunOptions => ({
  ...draw(seed, { stores: 3, voters: 3, members: [0], faultEveryMs: [300, 600] }),
  // A paused leader does keep its lease for reads that have neither a timestamp nor a clock reading.
  checksLeases: false,
  storeKinds: ["separate", "separate", "separate"],
  apiVersion: "V1",
  clients: 8,
  thinkMs: 300
})

const workload = (name: string, what: string, shape: Shape, playing: Workload["play"]): Workload => ({
  name: `leases/${name}`,
  what,
  options: (seed) => draw(seed, shape),
  play: playing
})

export const leaseWorkloads: ReadonlyArray<Workload> = [
  workload(
    "three-voters",
    "elections and failing transfers of three voters, with late and repeated messages, suspensions and restarts",
    { stores: 3, voters: 3, members: [0], faultEveryMs: [150, 300, 600] },
    play(ofElections, "stores")
  ),
  workload(
    "five-voters",
    "the faults of leases/three-voters, with five voters",
    { stores: 5, voters: 5, members: [0], faultEveryMs: [100, 200, 400] },
    play(ofElections, "stores")
  ),
  workload(
    "regions",
    "splits in quick succession, merges, and peers that are added and removed, while stores apply late",
    { stores: 4, voters: 3, members: [0], faultEveryMs: [100, 200] },
    play(ofRegions, "stores")
  ),
  workload(
    "schedulers",
    "the faults of leases/three-voters in the scheduler group, which must not issue timestamps twice",
    { stores: 1, voters: 1, members: [3, 3, 5], faultEveryMs: [150, 300, 600] },
    play(ofElections, "schedulers")
  ),
  {
    name: "leases/transactions",
    what: "increments that must not be lost while a hypervisor stops both clocks of stores",
    options: drawForPauses,
    play: (run) => {
      run.start()
      const counters = new Counters(run)
      const stopStirring = beginStirring(run, ofPauses, "stores")
      const { stop } = beginTrouble(run, { acting: (i) => counters.client(`c${i}`) })
      run.forMs(run.options.troubleMs)
      stopStirring()
      stop()
      run.nemesis.calm()
      run.until("all transactions end", () => (counters.running > 0 ? "some still run" : undefined))
    }
  },
  {
    name: "leases/raw-reads",
    what: "raw reads that must not return old values while a hypervisor stops both clocks of stores",
    options: (seed) => ({ ...drawForPauses(seed), keys: 2 }),
    play: (run) => {
      run.start()
      const stopStirring = beginStirring(run, ofPauses, "stores")
      const { stop } = beginTrouble(run, { acting: (i) => rawClient(run, `c${i}`, false) })
      run.forMs(run.options.troubleMs)
      stopStirring()
      stop()
    }
  }
]
