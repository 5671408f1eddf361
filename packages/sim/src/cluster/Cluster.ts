/** A simulated cluster: stores, the scheduler, the host of all clients, the network, and the checkers. */
import type { RegionStatus, StoreEvent } from "@reefkv/core"
import { defaultSchedulerConfig, type SchedulerEvent } from "@reefkv/scheduler"
import { defaultStorageConfig } from "@reefkv/storage"
import { formatRegion, hex, metapb, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Checker } from "../checkers/Checker.ts"
import { Elections } from "../checkers/Elections.ts"
import { History } from "../checkers/History.ts"
import { Ids } from "../checkers/Ids.ts"
import { Memberships } from "../checkers/Memberships.ts"
import { Merges } from "../checkers/Merges.ts"
import { Operators } from "../checkers/Operators.ts"
import { Regions } from "../checkers/Regions.ts"
import { Replicas } from "../checkers/Replicas.ts"
import { Silence } from "../checkers/Silence.ts"
import { StoreStates } from "../checkers/StoreStates.ts"
import { Timestamps } from "../checkers/Timestamps.ts"
import { Interference } from "../network/Interference.ts"
import { Network } from "../network/Network.ts"
import { Rpc } from "../network/Rpc.ts"
import type { StoreNetwork } from "../network/storeTransport.ts"
import { Host } from "../world/Host.ts"
import { markAlso, markOfText } from "../world/Trace.ts"
import type { World } from "../world/World.ts"
import type { ClusterOptions } from "./ClusterOptions.ts"
import type { SchedulerEnvironment, Schedulers } from "./Schedulers.ts"
import { SimGroup } from "./SimGroup.ts"
import { SimScheduler } from "./SimScheduler.ts"
import { SimStore } from "./SimStore.ts"

/** Interval of the checks on all running stores. */
const probeMs = 50
/** How long an operator may exceed its timeout before the scheduler's timer ends the operator. */
const operatorSlackMs = 1_000

export class Cluster {
  readonly world: World
  readonly options: ClusterOptions
  readonly network: Network
  readonly rpc: Rpc
  readonly scheduler: Schedulers
  /** The same object as `scheduler` if the scheduler is a replicated group, and undefined otherwise. */
  readonly group: SimGroup | undefined
  readonly stores: ReadonlyArray<SimStore>
  /** The host of all clients. It is never killed. */
  readonly clients: Host
  readonly history = new History()
  readonly timestamps = new Timestamps()
  readonly ids = new Ids()
  readonly elections: Elections
  readonly regions: Regions
  readonly merges: Merges
  readonly replicas: Replicas
  readonly storeStates: StoreStates
  readonly operators: Operators
  /** The checkers that observe the run, in the order in which they are called. Workloads can add their own checkers. */
  readonly checkers: Array<Checker>
  /**
   * Injects faults into the traffic between stores: drops, delays and records Raft messages, and breaks or delays
   * snapshots.
   */
  readonly wires = new Interference(this)
  private readonly byStoreId = new Map<StoreId, SimStore>()
  private readonly byHost: ReadonlyMap<Host, SimStore>
  private streams = 0

  constructor(world: World, options: ClusterOptions) {
    this.world = world
    this.options = options
    const { clockDrift, group, hasProductionTimes = false } = options
    const waits = { ...defaultSchedulerConfig, ...options.scheduler }
    this.elections = new Elections(world)
    this.regions = new Regions(world)
    this.merges = new Merges(world)
    this.replicas = new Replicas(world)
    this.storeStates = new StoreStates(world)
    const silence = new Silence({
      nowMs: () => world.nowMs,
      maxStoreDownMs: waits.maxStoreDownMs,
      storeUnhealthyMs: waits.storeUnhealthyMs,
      storeDisconnectedMs: waits.storeDisconnectedMs,
      // A clock with a rate other than 1 counts as wrong too, because it drifts from the start of the run.
      areClocksRight: () => this.scheduler.hosts.every(({ rate, wallSkewMs }) => rate === 1 && wallSkewMs === 0),
      clockRateMax: group === undefined ? 1 : 1 + options.clockDrift,
      isTombstone: (storeId) => this.storeStates.isTombstone(storeId) || this.isSavedAsTombstone(storeId)
    })
    this.operators = new Operators(world, {
      maxReplicas: waits.maxReplicas,
      useJointConsensus: waits.useJointConsensus,
      operatorMaxMs:
        Math.max(
          options.scheduler.regionOperatorTimeoutMs ?? defaultSchedulerConfig.regionOperatorTimeoutMs,
          options.scheduler.leaderOperatorTimeoutMs ?? defaultSchedulerConfig.leaderOperatorTimeoutMs
        ) + operatorSlackMs,
      whyNotDown: (storeId, peerId) => silence.whyNotDown(storeId, peerId),
      isLeaving: (storeId) => this.storeStates.isLeaving(storeId),
      hasData: (regionId, { peerId, storeId }) => {
        const here = this.byStoreId.get(storeId)?.running?.router.region(regionId)
        // Report a damaged peer as unknown. The peer did have data, and the scheduler only learns of the damage from a
        // later store heartbeat.
        return here?.peerId === peerId && here.role !== "damaged" ? here.appliedIndex > 0 : undefined
      }
    })
    this.checkers = [
      this.elections,
      this.regions,
      this.merges,
      this.replicas,
      this.storeStates,
      silence,
      this.operators,
      new Memberships(world)
    ]
    this.network = new Network(world, { ...options.network })
    this.rpc = new Rpc(world, this.network)
    this.clients = new Host(world, "clients")
    // No process is started on this host, so mark it as up by hand. Workloads schedule its events themselves.
    this.clients.phase = "up"
    const net: StoreNetwork = {
      network: this.network,
      rpc: this.rpc,
      hostOf: (storeId) => this.byStoreId.get(storeId)?.host,
      routerOf: (host) => this.byHost.get(host)?.running?.router,
      wires: this.wires,
      onSend: (from, messages) => {
        for (const checker of this.checkers) {
          if (checker.onRaftMessage !== undefined) for (const one of messages) checker.onRaftMessage(one, from)
        }
      },
      nextStreamId: () => ++this.streams
    }
    const drift = world.rng("clocks")
    this.stores = Array.from({ length: options.stores }, (_, i) => {
      return new SimStore(
        {
          world,
          net,
          scheduler: () => this.scheduler,
          config: options.store,
          record: options.storeRecords?.[i] ?? {},
          kind: options.storeKinds?.[i],
          hasProductionTimes,
          isCollecting: options.scheduler.gcLifeTimeMs !== undefined,
          diskTimes: options.disk,
          clockRate: 1 + options.clockDrift * (2 * drift.double() - 1),
          apiVersion: options.apiVersion ?? "V1",
          expiryMarginSeconds: options.expiryMarginSeconds ?? defaultStorageConfig.expiryMarginSeconds,
          isTombstone: (storeId) => this.storeStates.isTombstone(storeId),
          onEvent: (store, event) => this.onStoreEvent(store, event),
          onRunning: (store) => this.onRunning(store),
          onRequest: (store, request) => {
            for (const checker of this.checkers) checker.onRequest?.(request, store)
          },
          watchesTransactions: () => this.checkers.some((one) => one.onTransactionStep !== undefined),
          onTransactionStep: (store, step) => {
            for (const checker of this.checkers) checker.onTransactionStep?.(step, store)
          }
        },
        i + 1
      )
    })
    for (const [i, { disk }] of this.stores.entries()) disk.capacityBytes = options.diskBytes?.[i] ?? disk.capacityBytes
    this.byHost = new Map(this.stores.map((store) => [store.host, store]))
    const ofScheduler: SchedulerEnvironment = {
      world,
      rpc: this.rpc,
      config: options.scheduler,
      diskTimes: options.disk,
      onEvent: (event) => this.onSchedulerEvent(event),
      onHeartbeat: (heartbeat) => all(this.checkers.map((one) => one.onRegionHeartbeat?.(heartbeat))),
      onStoreHeartbeat: (storeId) => all(this.checkers.map((one) => one.onStoreHeartbeat?.(storeId))),
      onRunning: () => {
        for (const checker of this.checkers) checker.onSchedulerStart?.()
      }
    }
    this.group =
      group && new SimGroup({ ...ofScheduler, net }, { ...group, clockDrift, hasProductionTimes }, this.stores)
    this.scheduler = this.group ?? new SimScheduler(ofScheduler)
  }

  /** Starts the scheduler and the stores, but not the periodic checks. */
  startProcesses(): void {
    this.scheduler.start()
    for (const store of this.stores) store.start()
  }
  start(): void {
    this.startProcesses()
    this.world.repeat(
      () => probeMs,
      () => this.probe()
    )
  }

  get runningStores(): Array<SimStore> {
    return this.stores.filter(({ host, running }) => host.isUp && running?.handle.phase === "running")
  }
  storeOf(storeId: StoreId): SimStore | undefined {
    return this.byStoreId.get(storeId)
  }
  /** The peer with the role leader in the highest term. */
  leaderOf(regionId: number): { readonly store: SimStore; readonly status: RegionStatus } | undefined {
    let best: { readonly store: SimStore; readonly status: RegionStatus } | undefined
    for (const store of this.runningStores) {
      const status = store.running!.router.region(regionId)
      if (status?.role === "leader" && status.term > (best?.status.term ?? 0)) best = { store, status }
    }
    return best
  }
  /** All regions on running stores with their highest version, ordered by id. */
  knownRegions(): Array<metapb.Region> {
    const known = new Map<number, metapb.Region>()
    for (const store of this.runningStores) {
      for (const { region } of store.running!.router.regions()) {
        const before = known.get(region.id)
        const version = region.regionEpoch?.version ?? 0
        if (region.peers.length > 0 && (before?.regionEpoch?.version ?? -1) < version) known.set(region.id, region)
      }
    }
    return [...known.values()].sort((a, b) => a.id - b.id)
  }

  probe(): void {
    const { world } = this
    const { host, service } = this.scheduler
    if (service !== undefined && host.isUp && !host.paused) {
      for (const checker of this.checkers) checker.probeScheduler?.()
    }
    for (const store of this.stores) {
      const { running, host } = store
      if (running === undefined || running.handle.phase !== "running") continue
      if (running.handle.mailbox.load > this.options.store.mailboxMax) {
        world.fail(
          `${host.name}: the mailbox holds ${running.handle.mailbox.load}, more than ${this.options.store.mailboxMax}`
        )
      }
      running.answers.onProbe()
      for (const checker of this.checkers) checker.probe?.(store, running)
    }
  }

  /** The state of all stores and regions, for the report of a failure. */
  dump(): string {
    const lines = [`virtual time ${this.world.nowMs.toFixed(0)} ms, network ${JSON.stringify(this.network.counts)}`]
    lines.push(...(this.group?.dump() ?? []))
    for (const { host, storeId, running } of this.stores) {
      lines.push(
        `${host.name} store ${storeId} ${host.phase}${host.paused ? " paused" : ""} ${running?.handle.phase ?? ""}`
      )
      for (const one of running?.router.regions() ?? []) {
        lines.push(
          `  ${withoutPadding(formatRegion(one.region))} peers [${one.region.peers.map((p) => `${p.id}@${p.storeId}r${p.role}`).join(" ")}]` +
            ` peer ${one.peerId} ${one.role} of ${one.leaderPeerId} term ${one.term} applied ${one.appliedIndex}` +
            ` commit ${one.commitIndex} last ${one.lastIndex} truncated ${one.truncatedIndex} pending [${one.pendingPeerIds}]`
        )
      }
    }
    return lines.join("\n")
  }

  /**
   * Returns true if the scheduler's records show the store as removed. Events alone are not enough: a scheduler that
   * stops just after it has saved the removal emits no event.
   */
  private isSavedAsTombstone(storeId: number): boolean {
    const { service } = this.scheduler
    const stores = service === undefined ? [] : Effect.runSync(service.stores)
    return stores.some(({ store }) => store.id === storeId && store.state === metapb.StoreState.Tombstone)
  }

  private onRunning(store: SimStore): void {
    const known = this.byStoreId.get(store.storeId)
    if (known !== undefined && known !== store) this.world.fail(`store id ${store.storeId} is given twice`)
    this.byStoreId.set(store.storeId, store)
  }
  private onStoreEvent(store: SimStore, event: StoreEvent): void {
    this.world.logMarked(markOfValue(store.host.index, event), () => `${store.host.name} ${printEvent(event)}`)
    for (const checker of this.checkers) checker.onStoreEvent?.(event, store)
    // Register the store now rather than in `onStarted`. The scheduler already knows its address, so other stores can
    // send messages to it.
    if (event.type === "StoreStarted") {
      store.storeId = event.storeId
      this.onRunning(store)
    }
  }
  private onSchedulerEvent(event: SchedulerEvent): void {
    this.world.logMarked(markOfValue(this.scheduler.host.index, event), () => `scheduler ${printEvent(event)}`)
    for (const checker of this.checkers) checker.onSchedulerEvent?.(event)
  }
}

const all = (calls: ReadonlyArray<(() => void) | undefined>) => (): void => {
  for (const call of calls) call?.()
}

/** The event in one line. */
const printEvent = (event: { readonly type: string }): string => {
  const { type, ...rest } = event
  return `${type} ${JSON.stringify(rest, (_key, value: unknown) =>
    value instanceof Uint8Array
      ? hex(value)
      : typeof value === "bigint"
        ? Number(value)
        : isRegion(value)
          ? formatRegion(value)
          : value
  )}`
}
/** A hash of the whole value; see Trace.addMarked. */
const markOfValue = (mark: number, value: unknown): number => {
  switch (typeof value) {
    case "number":
      return Number.isInteger(value)
        ? markAlso(markAlso(mark, value), Math.floor(value / 4_294_967_296))
        : markAlso(mark, markOfText(String(value)))
    case "string":
      return markAlso(mark, markOfText(value))
    case "object": {
      if (value === null) return markAlso(mark, 1)
      let all = markAlso(mark, 2)
      if (value instanceof Uint8Array) for (const byte of value) all = markAlso(all, byte)
      else for (const one of Array.isArray(value) ? value : Object.values(value)) all = markOfValue(all, one)
      return all
    }
    default:
      return markAlso(mark, markOfText(String(value)))
  }
}
const isRegion = (value: unknown): value is metapb.Region =>
  typeof value === "object" && value !== null && "regionEpoch" in value && "peers" in value

/** Abbreviates the thousands of dots with which some workloads pad their keys. */
const withoutPadding = (text: string): string => text.replace(/(\\377\.{8}){2,}/g, "…")
