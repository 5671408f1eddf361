/**
 * The base class of `Steps`. It has methods that wait for a condition with a time limit, and methods that inspect
 * stores and regions. Each waiting method advances the simulation.
 */
import type { RegionStatus, StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { Cluster, Interference, Rng, SimStore, World } from "@reefkv/sim"
import { epochOf, type metapb } from "@reefkv/wire"
import type { Run } from "../../Run.ts"

/** The leader of a region, as its store describes it now. */
export interface Led {
  readonly store: SimStore
  readonly status: RegionStatus
  readonly region: metapb.Region
}
/**
 * Stores in seeded order. The type claims at least three elements so that a scenario, which knows the real number, can
 * destructure the first few.
 */
export type Few = readonly [SimStore, SimStore, SimStore, ...Array<SimStore>]
/**
 * The state when a scenario begins: the cluster's only region, its leader's store, the stores of its followers, and the
 * stores without a peer.
 */
export interface Scene extends Pick<Led, "store" | "region"> {
  readonly followers: Few
  readonly spares: Few
}
/** Identifies a region, either by a key that it contains or by its id. */
export type Of = string | number

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
export const decodeUtf8 = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
export const peerOn = (region: metapb.Region, store: SimStore): metapb.Peer | undefined =>
  region.peers.find(({ storeId }) => storeId === store.storeId)
/** Formats an answer or an event for a failure message. Unlike plain JSON, it handles bytes and bigints. */
export const show = (value: unknown): string =>
  JSON.stringify(value, (_key, one: unknown) =>
    one instanceof Uint8Array ? decodeUtf8(one) : typeof one === "bigint" ? Number(one) : one
  )

/** The pause between two attempts of a step that must eventually succeed. */
export const againMs = 10
const families = ["default", "lock", "write"] as const
/** The maximum number of events that are kept. No scenario causes that many. */
const eventsMax = 20_000

export class Stage {
  readonly run: Run
  readonly cluster: Cluster
  readonly world: World
  readonly rng: Rng
  /**
   * Injects faults into the traffic between stores: drops, delays and records Raft messages, and breaks or delays
   * snapshots.
   */
  readonly wires: Interference
  /** Events of the stores since the plot began. */
  readonly events: Array<{ readonly store: SimStore; readonly event: StoreEvent; readonly atMs: number }> = []

  constructor(run: Run) {
    this.run = run
    this.cluster = run.cluster
    this.world = run.world
    this.rng = run.rng
    this.wires = run.cluster.wires
    run.cluster.checkers.push({
      onStoreEvent: (event, store) => {
        if (this.events.length < eventsMax) this.events.push({ store, event, atMs: this.world.nowMs })
      }
    })
  }

  // ---- waiting

  until(what: string, holds: () => boolean, boundMs?: number): void {
    this.run.until(what, () => (holds() ? undefined : "not yet"), boundMs)
  }
  forMs(ms: number): void {
    this.run.forMs(ms)
  }
  assert(holds: boolean, otherwise: string): void {
    this.run.assert(holds, otherwise)
  }
  /** Repeats `attempt` until it returns true. */
  protected insist(what: string, attempt: () => boolean, boundMs = 15_000): void {
    const untilMs = this.world.nowMs + boundMs
    while (!attempt()) {
      this.assert(this.world.nowMs < untilMs, `not within ${boundMs} ms: ${what}`)
      this.forMs(againMs)
    }
  }
  /** Calls `listener` synchronously with each store event. */
  onEvent(listener: (event: StoreEvent, store: SimStore) => void): void {
    this.cluster.checkers.push({ onStoreEvent: listener })
  }

  /** Events of the scheduler from now on. */
  schedulerEvents(): ReadonlyArray<SchedulerEvent> {
    const events: Array<SchedulerEvent> = []
    this.cluster.checkers.push({ onSchedulerEvent: (event) => void events.push(event) })
    return events
  }

  // ---- inspecting stores and regions

  get stores(): ReadonlyArray<SimStore> {
    return this.cluster.stores
  }
  status(store: SimStore, regionId: number): RegionStatus | undefined {
    return store.running?.router.region(regionId)
  }
  /**
   * Returns the region's leader, or undefined if no store leads it. If several peers claim to lead, the newest region
   * version and term win.
   */
  leads(of: Of): Led | undefined {
    let best: Led | undefined
    for (const store of this.cluster.runningStores) {
      const { router } = store.running!
      const status = typeof of === "string" ? router.regionByKey(bytesOf(of)) : router.region(of)
      if (status?.role !== "leader") continue
      const { region } = status
      const newer =
        best === undefined
          ? 1
          : epochOf(region).version - epochOf(best.region).version || status.term - best.status.term
      if (newer > 0) best = { store, status, region }
    }
    return best
  }
  /** Waits for the leader. */
  leader(of: Of): Led {
    const missing = typeof of === "string" ? "no store leads its region" : "no store leads it"
    this.run.until(`a leader for ${of}`, () => (this.leads(of) === undefined ? missing : undefined))
    return this.leads(of)!
  }
  region(of: Of): metapb.Region {
    return this.leader(of).region
  }
  membersOf(region: metapb.Region): Array<SimStore> {
    return this.stores.filter((store) => peerOn(region, store) !== undefined)
  }
  /** Stores with a peer of the region that do not lead it, in seeded order. */
  followers(of: Of): Few {
    const { store: leading, region } = this.leader(of)
    return this.few(this.membersOf(region).filter((store) => store !== leading))
  }
  /** Stores without a peer of the region, in seeded order. */
  spares(of: Of): Few {
    const region = this.region(of)
    return this.few(this.stores.filter((store) => peerOn(region, store) === undefined))
  }
  private few(stores: ReadonlyArray<SimStore>): Few {
    return this.rng.shuffle(stores) as unknown as Few
  }
  scene(): Scene {
    const { store, region } = this.leader("k")
    return { store, region, followers: this.followers("k"), spares: this.spares("k") }
  }
  /** The value in the store's engine, read without Raft. */
  local(store: SimStore, key: string): string | undefined {
    const value = store.running?.engine.latest.get("default", bytesOf(key))
    return value === undefined ? undefined : decodeUtf8(value)
  }
  /** Number of data entries on a store, in all column families. */
  entries(store: SimStore): number {
    let count = 0
    const all = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Number.MAX_SAFE_INTEGER, keyOnly: true }
    for (const cf of families)
      store.running?.engine.latest.scan(cf, all, () => {
        count++
      })
    return count
  }
  counter(store: SimStore, name: string): number {
    return store.running?.router.counters().get(name) ?? 0
  }
  sumOf(name: string): number {
    return this.stores.reduce((sum, store) => sum + this.counter(store, name), 0)
  }
  countOf(type: StoreEvent["type"], test: (event: StoreEvent, store: SimStore) => boolean = () => true): number {
    return this.events.filter(({ store, event }) => event.type === type && test(event, store)).length
  }
  /**
   * Waits until the store's engine has this value for the key. With an undefined `value`, waits until the key is
   * absent.
   */
  holds(store: SimStore, key: string, value: string | undefined, boundMs?: number): void {
    this.run.until(
      `${store.host.name} holds ${key} = ${value}`,
      () => {
        const found = this.local(store, key)
        return store.running !== undefined && found === value ? undefined : `it holds ${found}`
      },
      boundMs
    )
  }
  /** Waits until every replica has applied the entries that its leader has committed. */
  untilReplicated(regionId: number): void {
    this.run.until(`region ${regionId} is the same on all its replicas`, () => {
      const led = this.leads(regionId)
      if (led === undefined) return "it has no leader"
      const behind = this.membersOf(led.region).find((store) => {
        const here = this.status(store, regionId)
        return here === undefined || here.appliedIndex < led.status.commitIndex || here.region.peers.length === 0
      })
      return behind === undefined ? undefined : `${behind.host.name} is behind`
    })
  }
}
