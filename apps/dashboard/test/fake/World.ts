/**
 * A cluster that is only played: rows of stores and regions that change as those of a real one would, with the events that
 * a real one would report. Time moves by `play` alone, so a test decides what happens, and when.
 */
import type {
  BackupRow,
  ClusterChange,
  ClusterState,
  EventRow,
  OperatorRow,
  PeerRow,
  Problem,
  RegionRow,
  SchedulerRow,
  StoreRow
} from "@reefkv/server"
import { problemsOf } from "./problems.ts"
import { type Random, randomOf } from "./random.ts"

type Mutable<A> = { -readonly [K in keyof A]: A[K] }
export type Store = Mutable<StoreRow>
export type Region = Mutable<RegionRow>
export type Actor = (world: World) => void

export const STEP_MS = 250
const EVENTS_MAX = 2000

export class World {
  nowMs = Date.UTC(2026, 4, 4, 9, 0, 0)
  readonly replicas = 3
  readonly random: Random
  readonly stores: Array<Store> = []
  /** In key order. */
  regions: Array<Region> = []
  operators: Array<OperatorRow> = []
  schedulers: ReadonlyArray<SchedulerRow> = []
  readonly events: Array<EventRow> = []
  readonly #actors: ReadonlyArray<Actor>
  readonly #changed = new Set<Region>()
  #plans: Array<{ readonly atMs: number; readonly run: () => void }> = []
  #nextId = 1000
  #reported = 0

  constructor(seed: number, actors: ReadonlyArray<Actor>) {
    this.random = randomOf(seed)
    this.#actors = actors
  }

  newId(): number {
    return this.#nextId++
  }

  region(id: number): Region | undefined {
    return this.regions.find((region) => region.id === id)
  }

  store(id: number): Store | undefined {
    return this.stores.find((store) => store.id === id)
  }

  alive(storeId: number): boolean {
    return this.store(storeId)?.liveness === "alive"
  }

  later(delayMs: number, run: () => void): void {
    this.#plans.push({ atMs: this.nowMs + delayMs, run })
  }

  /** Says that a region has other values now. */
  touch(region: Region): void {
    this.#changed.add(region)
  }

  insertBefore(region: Region, created: Region): void {
    this.regions.splice(this.regions.indexOf(region), 0, created)
    this.touch(created)
  }

  emit(type: string, text: string, more: Partial<Omit<EventRow, "id" | "type" | "text">> = {}): void {
    const id = (this.events.at(-1)?.id ?? 0) + 1
    this.events.push({ id, atMs: this.nowMs, type, level: "info", text, regionId: 0, storeId: 0, ...more })
    if (this.events.length > EVENTS_MAX) this.events.splice(0, this.events.length - EVENTS_MAX)
  }

  peers(storeIds: ReadonlyArray<number>): ReadonlyArray<PeerRow> {
    return storeIds.map((storeId) => ({ id: this.newId(), storeId, role: "voter", health: "ok" }))
  }

  /** Moves time on by one step and returns what a page would be told. */
  play(): ClusterChange {
    this.nowMs += STEP_MS
    const due = this.#plans.filter((plan) => plan.atMs <= this.nowMs)
    this.#plans = this.#plans.filter((plan) => plan.atMs > this.nowMs)
    for (const plan of due) plan.run()
    for (const act of this.#actors) act(this)
    this.#countStores()
    const events = this.events.filter((event) => event.id > this.#reported)
    this.#reported = this.events.at(-1)?.id ?? 0
    const regions = [...this.#changed].map((region) => ({ ...region }))
    this.#changed.clear()
    const { nowMs, problems, operators, schedulers } = this
    return { nowMs, problems, stores: this.#storeRows(), regions, operators, schedulers, events }
  }

  backups: ReadonlyArray<BackupRow> = []

  get problems(): ReadonlyArray<Problem> {
    return problemsOf(this)
  }

  state(): ClusterState {
    this.#countStores()
    return {
      clusterId: "7446104519228470217",
      version: "0.5.0",
      nowMs: this.nowMs,
      replicas: this.replicas,
      problems: this.problems,
      backups: this.backups,
      stores: this.#storeRows(),
      regions: this.regions.map((region) => ({ ...region })),
      operators: this.operators,
      schedulers: this.schedulers,
      events: [...this.events]
    }
  }

  #storeRows(): ReadonlyArray<StoreRow> {
    return this.stores.map((store) => ({ ...store }))
  }

  #countStores(): void {
    const rows = new Map(this.stores.map((store) => [store.id, store]))
    for (const store of this.stores) {
      Object.assign(store, { leaders: 0, peers: 0, usedBytes: 0, readBytesRate: 0, writeBytesRate: 0 })
      if (store.liveness === "alive") store.lastHeartbeatMs = this.nowMs
    }
    for (const region of this.regions) {
      for (const peer of region.peers) {
        const store = rows.get(peer.storeId)
        if (store === undefined) continue
        store.peers++
        store.usedBytes += region.bytes
        store.writeBytesRate += region.writeKeysRate * 256
        if (peer.storeId !== region.leaderStoreId) continue
        store.leaders++
        store.readBytesRate += region.readKeysRate * 256
      }
    }
    for (const store of this.stores) {
      if (store.availableBytes > 0) store.availableBytes = Math.max(1, store.capacityBytes - store.usedBytes)
    }
  }
}
