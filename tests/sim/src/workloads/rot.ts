/**
 * Corrupts stored bytes (bit rot) while clients send requests and stores crash. Only one store at a time, the victim,
 * has corrupt data, so the other replicas of its regions form an intact quorum. The next victim is chosen when all
 * replicas are intact again.
 *
 * - A client never receives corrupt data: the history is linearizable.
 * - The victim detects each corrupt byte within a time limit, and the scheduler replaces the damaged replicas.
 * - Meanwhile admin requests move and remove replicas, as long as an intact quorum remains (redundancy.ts).
 *
 * If a key or one of the store's own records is corrupt, the process exits and cannot start again. The workload then
 * follows the advice of the error message: it removes the store, and adds an empty store instead.
 */
import { markGroupId } from "@reefkv/core/testing"
import { type ColumnFamily, columnFamilies, EngineError } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { epochOf, equalBytes, isInJointState, isVoter } from "@reefkv/wire"
import { Effect } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import type { Fault, FaultName } from "./faults.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { Redundancy } from "./redundancy.ts"
import { keepLog } from "./scenarios/calm.ts"
import { trouble } from "./trouble.ts"

type Flip =
  | { readonly kind: "value" | "key"; readonly cf: ColumnFamily; readonly key: Uint8Array }
  | { readonly kind: "entry"; readonly regionId: number; readonly index: number }
  | { readonly kind: "state"; readonly regionId: number }
interface Made {
  readonly flip: Flip
  /** How long the store has been running since the corruption. */
  ranMs: number
}

const lookEveryMs = 50
/** Extra time to detect a corrupt byte, which allows for scrubs in progress, the store's loop and slow disks. */
const foundSlackMs = 3_000
const everything = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Number.MAX_SAFE_INTEGER }

/** The faults of this workload. Disk failures are left out, so that every disk error is caused by corruption. */
const faults: ReadonlyArray<FaultName> = [
  "kill",
  "killAtWrite",
  "powerOff",
  "restart",
  "pause",
  "partition",
  "isolateLeader"
]

export const drawRotOptions = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`rot options ${seed}`)
  return {
    ...drawn,
    stores: rng.pick([3, 4, 4]),
    clients: 3,
    troubleMs: rng.pick([6_000, 10_000]),
    thinkMs: rng.pick([10, 30]),
    faults: faults.filter(() => rng.chance(0.3)).map((name) => [name, 1] as const),
    faultEveryMs: rng.pick([400, 1_000]),
    adminEveryMs: rng.pick([300, 1_000]),
    store: {
      ...drawn.store,
      scrubIntervalMs: rng.pick([50, 200]),
      consistencyCheckIntervalMs: rng.pick([0, 300]),
      stalePeerCheckMs: 600
    }
  }
}

export const rot: Workload = {
  name: "rot",
  what: "bytes of values, keys, log entries and records change at rest, on one store at a time, under load and faults",
  options: drawRotOptions,
  play: (run) => {
    run.start()
    const decay = new Decay(run)
    run.cluster.checkers.push(decay.redundancy)
    run.cluster.regions.mayBeDamaged = (storeId) => run.cluster.storeOf(storeId) === decay.victim
    run.world.repeat(
      () => lookEveryMs,
      () => decay.look()
    )
    const { world, rng, options } = run
    const untilMs = world.nowMs + options.troubleMs
    world.repeat(
      () => (world.nowMs < untilMs ? rng.between(50, 500) : undefined),
      () => decay.act()
    )
    trouble(run, { permits: (region, request) => decay.redundancy.permits(region, request, decay.victim) })
    run.nemesis.calm()
    run.until("all damaged replicas are replaced", () => decay.whyNotWhole(), 30_000)
    world.log(`rot made ${decay.made}`)
  }
}

export const rotOfTwo: Workload = {
  name: "rot-of-two",
  what: "values change at rest on two stores at once, while regions split and merge and stores crash",
  options: (seed) => {
    const options = drawRotOptions(seed)
    // Damaged replicas send no snapshot, so the log is kept for an intact replica that falls behind.
    return { ...options, store: { ...options.store, ...keepLog } }
  },
  play: (run) => {
    run.start()
    const { cluster, options, rng, world } = run
    const victims = rng.shuffle(cluster.stores).slice(0, 2)
    cluster.regions.mayBeDamaged = (storeId) => victims.some((store) => store.storeId === storeId)
    const decay = new Decay(run)
    const flips: Array<readonly [SimStore, Flip]> = []
    const flipValues = (): void => {
      if (decay.whyNotWhole() !== undefined) return
      for (const store of victims) {
        const keys = keysOf(store, "default")
        const flip = keys.length > 0 && ({ kind: "value", cf: "default", key: rng.pick(keys) } as const)
        if (flip && store.disk.rotValue(flip.cf, flip.key)) flips.push([store, flip])
      }
    }
    const untilMs = world.nowMs + options.troubleMs
    world.repeat(() => (world.nowMs < untilMs ? rng.between(200, 1_000) : undefined), flipValues)
    trouble(run, { permits: () => false })
    run.nemesis.calm()
    const whyNotWhole = (): string | undefined =>
      flips.some(([store, flip]) => isThere(store, flip)) ? "a value is still corrupt" : decay.whyNotWhole()
    run.until("all damaged replicas are replaced", whyNotWhole, 30_000)
  }
}

const keysOf = ({ running }: SimStore, cf: ColumnFamily): ReadonlyArray<Uint8Array> => {
  const keys: Array<Uint8Array> = []
  readable(() => running?.engine.latest.scan(cf, { ...everything, keyOnly: true }, (key) => void keys.push(key)))
  return keys
}

class Decay {
  made = 0
  readonly redundancy: Redundancy
  private readonly run: Run
  /** The only store that may have corrupt data now. */
  victim: SimStore | undefined
  private flips: Array<Made> = []
  private removing = false
  /**
   * True from the replacement of a store until the new store has all its replicas. No data is corrupted during this
   * time.
   */
  private mustHeal = false

  constructor(run: Run) {
    this.run = run
    this.redundancy = new Redundancy(run.cluster)
  }

  /** Corrupts a few bytes on the victim. Sometimes chooses a new victim first, if all replicas are intact. */
  act(): void {
    const { run } = this
    const { cluster, rng } = run
    if (this.mustHeal || this.victim === undefined || rng.chance(0.3)) {
      if (this.whyNotWhole() === undefined) {
        this.mustHeal = false
        this.victim = rng.pick(cluster.stores)
      } else if (this.mustHeal || this.victim === undefined) return
    }
    const store = this.victim
    if (store.running === undefined || store.isLost || !store.host.isUp) return
    if (rng.chance(0.05)) {
      run.world.log(`rot: ${store.host.name} cannot be read`)
      run.nemesis.begin(unreadable(store))
      return
    }
    for (let left = rng.between(1, 3); left > 0; left--) {
      const flip = this.choose(store)
      if (flip === undefined || !this.make(store, flip)) continue
      run.world.log(`rot: ${store.host.name} ${describe(flip)}`)
      this.made++
      if (!isOfThePast(flip)) this.flips.push({ flip, ranMs: 0 })
    }
  }

  /** Fails the run if a corruption was not detected in time. Replaces the victim if it cannot start any more. */
  look(): void {
    const { run, victim } = this
    if (victim === undefined) return
    if (victim.isLost) this.replaceStore(victim)
    if (victim.running === undefined || victim.running.handle.phase !== "running" || victim.host.paused) return
    this.flips = this.flips.filter(({ flip }) => isThere(victim, flip))
    const regions = victim.running.router.regions().length
    const { scrubIntervalMs } = run.options.store
    const boundMs = (regions + 2) * (scrubIntervalMs + lookEveryMs) + foundSlackMs
    for (const one of this.flips) {
      if (isFound(victim, one.flip)) continue
      one.ranMs += lookEveryMs
      if (one.ranMs > boundMs) {
        run.world.fail(`${victim.host.name}: not found within ${boundMs} ms: ${describe(one.flip)}`)
      }
    }
  }

  /** Returns the reason why a different store must not become the victim yet, or undefined if the cluster is intact. */
  whyNotWhole(): string | undefined {
    const { run, victim } = this
    const { cluster } = run
    if (cluster.runningStores.length < cluster.stores.length) return "a store is down"
    if (victim?.isLost === true) return `${victim.host.name} is not replaced yet`
    if (victim !== undefined) this.flips = this.flips.filter(({ flip }) => isThere(victim, flip))
    if (this.flips.length > 0) return `${victim?.host.name} ${describe(this.flips[0]!.flip)}`
    const wanted = Math.min(run.options.scheduler.maxReplicas ?? 3, cluster.stores.length)
    let end = new Uint8Array(0)
    const regions = cluster.knownRegions().sort((a, b) => Buffer.compare(a.startKey, b.startKey))
    for (const { id } of regions) {
      const region = cluster.leaderOf(id)?.status.region
      if (region === undefined) return `region ${id} has no leader`
      if (!equalBytes(region.startKey, end)) return `there is a gap or an overlap before region ${id}`
      end = new Uint8Array(region.endKey)
      if (isInJointState(region) || region.peers.length !== wanted || !region.peers.every(isVoter)) {
        return `region ${id} does not have ${wanted} voters`
      }
      for (const peer of region.peers) {
        const here = cluster.storeOf(peer.storeId)?.running?.router.region(id)
        if (here === undefined || here.peerId !== peer.id || here.role === "damaged" || here.appliedIndex === 0) {
          return `peer ${peer.id} of region ${id} is ${here?.role ?? "missing"}`
        }
        // If a peer has not applied the promotion of the third voter, it counts a quorum without that voter.
        if (epochOf(here.region).confVer !== epochOf(region).confVer) {
          return `peer ${peer.id} of region ${id} has not applied the last conf change`
        }
      }
    }
    for (const store of cluster.stores) {
      const damaged = store.running!.router.regions().find(({ role }) => role === "damaged")
      if (damaged !== undefined) return `${store.host.name} has a damaged peer of region ${damaged.region.id}`
    }
    return this.redundancy.whyRemovalMayCome()
  }

  private choose(store: SimStore): Flip | undefined {
    const { rng } = this.run
    const { raftLog } = store.running!
    const kind = rng.weighted([
      ["value", 5],
      ["entry", 3],
      ["state", 1],
      ["record", 0.7],
      ["key", 0.2]
    ] as const)
    if (kind === "entry" || kind === "state") {
      const groups = readable(() => raftLog.groups().filter((id) => id !== markGroupId)) ?? []
      if (groups.length === 0) return undefined
      const regionId = rng.pick(groups)
      if (kind === "state") return { kind, regionId }
      const group = readable(() => raftLog.group(regionId))
      if (group === undefined || group.lastIndex === group.truncated.index) return undefined
      return { kind, regionId, index: rng.between(group.truncated.index + 1, group.lastIndex) }
    }
    const cf = kind === "record" ? "raft" : rng.pick(columnFamilies)
    const keys = keysOf(store, cf)
    if (keys.length === 0) return undefined
    return { kind: kind === "key" ? "key" : "value", cf, key: rng.pick(keys) }
  }

  private make({ disk }: SimStore, flip: Flip): boolean {
    switch (flip.kind) {
      case "value":
        return disk.rotValue(flip.cf, flip.key)
      case "key":
        return disk.rotKey(flip.cf, flip.key)
      case "entry":
        return disk.rotEntry(flip.regionId, flip.index)
      case "state":
        return disk.rotState(flip.regionId)
    }
  }

  private replaceStore(store: SimStore): void {
    if (this.removing) return
    this.removing = true
    this.mustHeal = true
    replaceStore(this.run, store, (replaced) => {
      this.removing = false
      if (replaced) this.flips = []
    })
  }
}

const unreadable = (store: SimStore): Fault => ({
  lastsMs: [50, 800],
  begin: (_cluster, rng) => {
    store.disk.failReadsAfter(rng.below(20))
    return () => {
      store.disk.repairReads()
      store.start()
    }
  }
})

/** Timeout of a request to remove a store. Afterwards it is sent again. */
const removalMs = 500

/**
 * Removes the store from the cluster. When the scheduler has saved the removal, an empty store starts on the same host.
 */
export const replaceStore = (run: Run, store: SimStore, onEnd: (replaced: boolean) => void): void => {
  const { cluster, world } = run
  const { storeId } = store
  store.kill(false)
  store.held = true
  world.log(`rot: store ${storeId} is removed`)
  let over = false
  const end = (removed: boolean): void => {
    if (over) return
    over = true
    if (removed) {
      world.log(`rot: ${store.host.name} starts as a new store`)
      store.disk.replace()
      store.storeId = 0
      store.isLost = false
      store.held = false
      store.start()
    }
    onEnd(removed)
  }
  cluster.scheduler.ask((scheduler) =>
    Effect.tap(scheduler.removeStore(storeId, { force: true }), () =>
      Effect.sync(() => world.after(0, undefined, () => end(true)))
    )
  )
  world.after(removalMs, undefined, () => end(false))
}

/** Returns the result of `read`, or undefined if the data is unreadable. */
const readable = <A>(read: () => A): A | undefined => {
  try {
    return read()
  } catch (error) {
    if (error instanceof EngineError) return undefined
    throw error
  }
}
const isCorrupt = (read: () => unknown): boolean => {
  try {
    read()
    return false
  } catch (error) {
    // An I/O error counts as corruption too, because it does not show whether the corrupt byte is still there.
    if (error instanceof EngineError) return true
    throw error
  }
}

/** Returns true if the corrupt byte still exists, which means that it was not overwritten, deleted or compacted. */
const isThere = ({ running }: SimStore, flip: Flip): boolean => {
  if (running === undefined) return true
  const { engine, raftLog } = running
  switch (flip.kind) {
    case "value":
    case "key":
      return isCorrupt(() => engine.latest.get(flip.cf, flip.key))
    case "state":
      return isCorrupt(() => raftLog.group(flip.regionId))
    case "entry":
      return isCorrupt(() => {
        const group = raftLog.group(flip.regionId)
        if (group === undefined || flip.index <= group.truncated.index || flip.index > group.lastIndex) return
        raftLog.entries(flip.regionId, flip.index, flip.index + 1, 1)
      })
  }
}

/**
 * Returns true if the flip hits the record of the conf change that removed a peer. The store reads that record only to
 * answer vote requests, so it need not detect the corruption.
 */
const isOfThePast = (flip: Flip): boolean =>
  "key" in flip && flip.cf === "raft" && /^region\/\d+\/removal$/.test(new TextDecoder().decode(flip.key))

const isFound = (store: SimStore, flip: Flip): boolean => {
  if (store.isLost) return true
  const { peers, regions } = store.running!.handle
  const owner =
    "regionId" in flip
      ? flip.regionId
      : flip.cf === "raft"
        ? Number(/^(?:region|snapshot)\/(\d+)/.exec(new TextDecoder().decode(flip.key))?.[1])
        : regions.byKey(flip.key)?.id
  const peer = owner === undefined ? undefined : peers.get(owner)
  // Data without a peer is deleted without being read, so its corruption need not be detected. Corruption of the
  // store's own records must be detected.
  return peer === undefined ? "regionId" in flip || flip.cf !== "raft" : peer.damaged !== undefined
}

const describe = (flip: Flip): string => {
  switch (flip.kind) {
    case "value":
    case "key":
      return `${flip.kind} ${flip.cf} ${JSON.stringify(new TextDecoder().decode(flip.key))}`
    case "entry":
      return `entry ${flip.index} of region ${flip.regionId}`
    case "state":
      return `state of region ${flip.regionId}`
  }
}
