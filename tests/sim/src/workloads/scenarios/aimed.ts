/**
 * Each aimed workload targets one mechanism, in rounds. A round injects a fault at the exact moment when it can do
 * harm, which the random faults of `mix` rarely hit. Clients send requests all the time. All faults end before the next
 * round.
 *
 * A round asserts nothing, because its requests can be rejected or come too late. The checkers find the violations.
 */

import type { SimStore } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { Workload } from "../../Workload.ts"
import { type KvClient, keyName } from "../KvClient.ts"
import type { Acting } from "../load.ts"
import { drawCalmGroup, type RunOptions } from "../options.ts"
import { calmOptions } from "./calm.ts"
import { addVoter, type Command, change, type Led, peerOn, remove, Steps } from "./steps.ts"

export { electionMs } from "./calm.ts"

/** How long new rounds keep starting, measured from the start of the cluster. */
const roundsMs = 5_000
/** Longest wait for leaders between two rounds. Without a leader the next round is skipped. */
const leaderMaxMs = 2_000

/** Interval at which the scheduler's regions are checked. */
const lookEveryMs = 25

interface Load {
  /** While true, clients send only reads. Rounds set this when they need all replicas' logs to be equal. */
  readsOnly: boolean
}
/** Executes the next operation of a client. Not called while `readsOnly` is set. */
export type Act = (client: KvClient, key: string, rng: Rng, next: () => void) => void

/** A region at the beginning of a round. */
export interface Scene {
  readonly led: Led
  /** Stores with its other peers, in seeded order. */
  readonly others: readonly [SimStore, SimStore, ...Array<SimStore>]
  readonly load: Load
}
export type Round = (s: Steps, scene: Scene) => void

export interface Aim {
  readonly name: string
  readonly what: string
  /** The operation that clients execute. By default they choose a random operation. */
  readonly act?: Act
  /** Changes the options of a calm cluster. */
  readonly options: (calm: RunOptions, rng: Rng) => RunOptions
  /** Runs before the load and the first fault. */
  readonly setup?: (s: Steps) => void
  /** The kinds of round, each with its weight. */
  readonly rounds: ReadonlyArray<readonly [Round, number]>
}

export const aimed = ({ name, what, act = anything, options, setup, rounds }: Aim): Workload => ({
  name,
  what,
  options: (seed) => {
    const drawn = options(calmOptions(seed), new Rng(`${name} options ${seed}`))
    // Use a calm scheduler group. The rounds target stores, and need a scheduler that keeps answering.
    return { ...drawn, group: drawCalmGroup(seed, drawn.clockDrift) }
  },
  play: (run) => {
    run.start()
    const s = new Steps(run)
    s.haltScheduling(true)
    setup?.(s)
    const load: Load = { readsOnly: false }
    const { rng, options } = run
    const acting = (client: KvClient): Acting => ({
      act: (next) => {
        const key = keyName(rng.below(options.keys))
        if (load.readsOnly) client.get(key, next)
        else act(client, key, rng, next)
      }
    })
    const clients = s.load(options.clients, { thinkMs: 2 * options.thinkMs, act: acting })
    let over = false
    lookAtScheduler(s, () => !over)
    failReads(s, () => !over)
    const untilMs = s.world.nowMs + roundsMs
    while (s.world.nowMs < untilMs) {
      const scene = sceneOf(s)
      if (scene !== undefined) s.rng.weighted(rounds)(s, { ...scene, load })
      load.readsOnly = false
      recover(s)
    }
    over = true
    clients.stop()
    s.end()
  }
})

const anything: Act = (client, _key, _rng, next) => client.act(next)

/** Periodically checks the regions in the scheduler's responses, in addition to the regions in its events. */
const lookAtScheduler = (s: Steps, goesOn: () => boolean): void => {
  const { cluster, world } = s
  world.repeat(
    () => (goesOn() ? lookEveryMs : undefined),
    () =>
      cluster.scheduler.ask((service) =>
        Effect.map(service.regions, (known) => {
          for (const { region } of known) if (region !== undefined) cluster.regions.onSchedulerRegion(region)
        })
      )
  )
}

/**
 * In some runs, repeatedly makes all reads of a random disk fail for a short time. Some stores survive this. Other
 * stores exit, and are restarted after the round.
 */
const failReads = (s: Steps, goesOn: () => boolean): void => {
  const rng = s.world.rng("failing reads")
  if (!rng.chance(0.3)) return
  s.world.repeat(
    () => (goesOn() ? rng.between(100, 1_500) : undefined),
    () => {
      // The rounds may have ended during the interval. Inject no fault then, because the final checks read the disks.
      if (!goesOn()) return
      const { host, disk } = rng.pick(s.stores)
      s.world.log(`${host.name} cannot be read`)
      disk.failReadsAfter(rng.below(40))
      s.world.after(rng.between(1, 100), undefined, () => disk.repairReads())
    }
  )
}

/** A random region with its leader and the stores of its other peers. Undefined without a leader or with fewer than three peers. */
const sceneOf = (s: Steps): Omit<Scene, "load"> | undefined => {
  const regions = s.cluster.knownRegions()
  const led = regions.length === 0 ? undefined : s.leads(s.rng.pick(regions).id)
  if (led === undefined) return undefined
  const [one, other, ...rest] = othersOf(s, led)
  return one === undefined || other === undefined ? undefined : { led, others: [one, other, ...rest] }
}

/** Ends all faults of a round, waits until every region has a leader, and adds peers to regions with fewer than three. */
const recover = (s: Steps): void => {
  s.cluster.network.heal()
  s.cluster.network.faults.loss = 0
  s.wires.end()
  for (const { host, disk } of s.stores) {
    host.resume()
    disk.disarm()
  }
  if (s.cluster.scheduler.host.phase === "down") s.cluster.scheduler.start()
  upAgain(s)
  waitFor(s, leaderMaxMs, () => s.cluster.knownRegions().every(({ id }) => s.leads(id) !== undefined))
  for (const { id, peers } of s.cluster.knownRegions()) {
    const spare = peers.length < 3 ? spareOf(s, id) : undefined
    if (spare !== undefined) tryAdmin(s, id, change(addVoter(newPeer(s, spare))))
  }
  s.forMs(s.rng.between(0, 60))
}

/** Starts all stores that are down. */
export const upAgain = (s: Steps): void => {
  for (const store of s.stores) store.start()
}

/** Waits until `holds` returns true. Returns false if that takes longer than `maxMs`. */
export const waitFor = (s: Steps, maxMs: number, holds: () => boolean): boolean => {
  const untilMs = s.world.nowMs + maxMs
  while (!holds()) {
    if (s.world.nowMs >= untilMs) return false
    s.forMs(1)
  }
  return true
}

/** Waits for a random time between `minMs` and `maxMs`. */
export const someTime = (s: Steps, minMs: number, maxMs: number): void =>
  s.forMs(minMs + s.rng.double() * (maxMs - minMs))

/** Stores with another peer of the region, in seeded order. */
export const othersOf = (s: Steps, { store, region }: Led): Array<SimStore> =>
  s.rng.shuffle(s.membersOf(region).filter((one) => one !== store))

/** Some store without a peer of the region. */
export const spareOf = (s: Steps, regionId: number): SimStore | undefined => {
  const region = s.leads(regionId)?.region
  if (region === undefined) return undefined
  return s.rng.shuffle(s.stores.filter((store) => peerOn(region, store) === undefined))[0]
}
export const newPeer = (s: Steps, { storeId }: SimStore, role: metapb.PeerRole = metapb.PeerRole.Voter): metapb.Peer =>
  metapb.Peer.create({ id: s.newId(), storeId, role })

/** Sends a command to the region's leader. False when no store leads, or it is refused or not answered in time. */
export const tryAdmin = (s: Steps, regionId: number, command: Command, maxMs = 300): boolean => {
  const led = s.leads(regionId)
  if (led === undefined) return false
  const asked = s.ask(led.store, led.region, command)
  waitFor(s, maxMs, () => asked.result !== undefined)
  return asked.result?._tag === "AdminDone"
}
export const dropLearners = (s: Steps, regionId: number): void => {
  for (const peer of s.leads(regionId)?.region.peers ?? []) {
    if (peer.role === metapb.PeerRole.Learner) tryAdmin(s, regionId, change(remove(peer)))
  }
}
