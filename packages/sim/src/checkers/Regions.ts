/**
 * Checks how regions change:
 *
 * - A given epoch of a region always has the same range and the same list of peers.
 * - The regions of a split cover the range of their parent without gaps.
 * - A region's epoch never decreases, neither on a running peer nor in the running scheduler.
 * - Ids are unique, and a destroyed peer is not created again.
 */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import {
  epochOf,
  equalBytes,
  formatPeer,
  formatRange,
  formatRegion,
  type metapb,
  overlaps,
  type pdpb,
  type StoreId
} from "@reefkv/wire"
import type { RunningStore, SimStore } from "../cluster/SimStore.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

interface Epoch {
  readonly version: number
  readonly confVer: number
}

type Range = Pick<metapb.Region, "startKey" | "endKey">

// Ranges are compared as bytes: formatting long keys for each event would cost more than the store's own work.
const sameRange = (a: Range, b: Range): boolean => equalBytes(a.startKey, b.startKey) && equalBytes(a.endKey, b.endKey)
const textOf = ({ startKey, endKey }: Range): string => formatRange(startKey, endKey)

export class Regions implements Checker {
  splits = 0
  confChanges = 0
  /** Set by workloads that damage data: true for the stores that may report damaged peers. */
  mayBeDamaged: ((storeId: StoreId) => boolean) | undefined
  private readonly rangeOfVersion = new Map<string, Range>()
  private readonly peersOfEpoch = new Map<string, string>()
  /** Peers that their stores have destroyed. */
  private readonly gone = new Set<string>()
  private readonly peerPlaces = new Map<number, string>()
  private readonly uses = new Map<number, string>()
  private readonly splitsSeen = new Map<string, string>()
  /** For each store, the last seen state of its regions. The state is reset when the store restarts. */
  private readonly stores = new Map<
    Host,
    {
      readonly generation: number
      readonly peers: Map<number, { readonly region: metapb.Region; readonly peerId: number }>
    }
  >()
  private epochsAtScheduler = new Map<number, Epoch>()
  /** The regions of the running scheduler, and the terms of their last accepted heartbeats. */
  private atScheduler = new Map<number, metapb.Region>()
  private termsAtScheduler = new Map<number, number>()
  private readonly world: World

  constructor(world: World) {
    this.world = world
  }

  onStoreEvent(event: StoreEvent): void {
    if (event.type === "SplitApplied") this.onSplit(event.regionId, event.regions)
    else if (event.type === "MergeCommitted") this.onRegion(event.region)
    else if (event.type === "ConfChangeApplied") {
      this.confChanges++
      this.onRegion(event.region)
    } else if (event.type === "RegionDestroyed") this.gone.add(`peer ${event.peerId} on store ${event.storeId}`)
    else if (event.type === "RegionCreated") {
      const peer = `peer ${event.peerId} on store ${event.storeId}`
      if (this.gone.has(peer)) this.world.fail(`${peer} of region ${event.regionId} was destroyed, and exists again`)
    } else if (event.type === "PeerDamaged" && this.mayBeDamaged?.(event.storeId) !== true) {
      this.world.fail(
        `peer ${event.peerId} of region ${event.regionId} on store ${event.storeId} is damaged: ${event.message}`
      )
    }
  }

  onSchedulerEvent(event: SchedulerEvent): void {
    if (event.type !== "RegionChanged") return
    const { region } = event
    this.onSchedulerRegion(region)
    for (const other of this.atScheduler.values()) {
      if (other.id === region.id || epochOf(other).version <= epochOf(region).version || !overlaps(other, region))
        continue
      this.world.fail(`the scheduler replaces ${formatRegion(other)} by the older ${formatRegion(region)}`)
    }
    for (const id of event.evictedRegionIds) {
      this.atScheduler.delete(id)
      this.termsAtScheduler.delete(id)
    }
    this.atScheduler.set(region.id, region)
  }
  onRegionHeartbeat({ region, term }: pdpb.RegionHeartbeatRequest): (() => void) | undefined {
    if (region === undefined) return undefined
    const termBefore = this.termsAtScheduler.get(region.id) ?? 0
    return () => this.onAccepted(region, term, termBefore)
  }
  /**
   * Checks that the scheduler did not accept a heartbeat of an outdated term. Concurrent heartbeats can finish in a
   * different order than the scheduler validated them. The term is therefore compared with `termBefore`, the highest
   * term accepted when this heartbeat arrived.
   */
  private onAccepted(region: metapb.Region, term: number, termBefore: number): void {
    const known = this.termsAtScheduler.get(region.id) ?? 0
    if (term < Math.min(known, termBefore))
      this.world.fail(
        `the scheduler accepted a heartbeat of ${formatRegion(region)} in term ${term} after one in term ${known}`
      )
    this.termsAtScheduler.set(region.id, Math.max(known, term))
  }
  /** Checks a region as the scheduler reports it, in an event or in a response. Its epoch must not decrease. */
  onSchedulerRegion(region: metapb.Region): void {
    this.onRegion(region)
    const { version, confVer } = epochOf(region)
    const known = this.epochsAtScheduler.get(region.id)
    if (known !== undefined && (version < known.version || confVer < known.confVer)) {
      this.world.fail(`the scheduler's ${formatRegion(region)} fell from v${known.version}/c${known.confVer}`)
    }
    this.epochsAtScheduler.set(region.id, { version, confVer })
  }
  /**
   * Forgets what the previous scheduler knew. The persisted records can be older than that scheduler's in-memory state,
   * so epochs may decrease after a restart.
   */
  onSchedulerStart(): void {
    this.epochsAtScheduler = new Map()
    this.atScheduler = new Map()
    this.termsAtScheduler = new Map()
  }

  probe({ host }: SimStore, { router }: RunningStore): void {
    for (const { region, peerId } of router.regions()) this.onStatus(host, region, peerId)
  }
  private onStatus(host: Host, region: metapb.Region, peerId: number): void {
    if (region.peers.length === 0) return
    let store = this.stores.get(host)
    if (store?.generation !== host.generation) {
      store = { generation: host.generation, peers: new Map() }
      this.stores.set(host, store)
    }
    const known = store.peers.get(region.id)
    // Region objects are immutable, so an object that was already checked can be skipped.
    if (known?.region === region && known.peerId === peerId) return
    this.onRegion(region)
    if (known?.peerId === peerId) {
      const before = epochOf(known.region)
      const { version, confVer } = epochOf(region)
      if (version < before.version || confVer < before.confVer) {
        this.world.fail(`${host.name}: ${formatRegion(region)} fell from v${before.version}/c${before.confVer}`)
      }
    }
    store.peers.set(region.id, { region, peerId })
  }

  private onRegion(region: metapb.Region): void {
    const { version, confVer } = epochOf(region)
    const name = `region ${region.id} version ${version}`
    const range = this.rangeOfVersion.get(name)
    if (range === undefined)
      this.rangeOfVersion.set(name, { startKey: region.startKey.slice(), endKey: region.endKey.slice() })
    else if (!sameRange(range, region))
      this.world.fail(`${name} means two things: ${textOf(range)}, and ${textOf(region)}`)
    const peers = region.peers.map(formatPeer).sort().join(" ")
    this.same(this.peersOfEpoch, `region ${region.id} confVer ${confVer}`, peers)
    this.sameUse(region.id, "a region's")
    for (const { id, storeId } of region.peers) {
      this.sameUse(id, "a peer's")
      const place = `region ${region.id} on store ${storeId}`
      const known = this.peerPlaces.get(id)
      if (known === undefined) this.peerPlaces.set(id, place)
      else if (known !== place) this.world.fail(`peer id ${id} is given twice: ${known}, and ${place}`)
    }
  }
  /** Regions and peers have different ids, because the scheduler allocates both from one sequence. */
  private sameUse(id: number, use: string): void {
    const known = this.uses.get(id)
    if (known === undefined) this.uses.set(id, use)
    else if (known !== use) this.world.fail(`id ${id} is given twice: it is ${known}, and ${use}`)
  }
  private same(known: Map<string, string>, what: string, value: string): void {
    const before = known.get(what)
    if (before === undefined) known.set(what, value)
    else if (before !== value) this.world.fail(`${what} means two things: ${before}, and ${value}`)
  }

  private onSplit(parentId: number, regions: ReadonlyArray<metapb.Region>): void {
    for (const region of regions) this.onRegion(region)
    const parent = regions.find(({ id }) => id === parentId)
    if (parent === undefined) {
      this.world.fail(`region ${parentId} is missing among the regions of its split`)
      return
    }
    const text = regions.map(formatRegion).join(", ")
    const key = `${parentId} v${epochOf(parent).version}`
    const known = this.splitsSeen.get(key)
    if (known !== undefined) {
      if (known !== text) this.world.fail(`region ${key} was split in two different ways: ${known}; and ${text}`)
      return
    }
    this.splits++
    this.splitsSeen.set(key, text)
    for (let i = 1; i < regions.length; i++) {
      if (!equalBytes(regions[i - 1]!.endKey, regions[i]!.startKey)) this.world.fail(`a split leaves a gap: ${text}`)
    }
    // The parent's range before the split. It is unknown if the parent's previous change was applied just before a
    // crash and therefore emitted no event.
    const before = this.rangeOfVersion.get(
      `region ${parentId} version ${epochOf(parent).version - (regions.length - 1)}`
    )
    if (
      before !== undefined &&
      !sameRange(before, { startKey: regions[0]!.startKey, endKey: regions.at(-1)!.endKey })
    ) {
      this.world.fail(`region ${parentId} ${textOf(before)} was split into ${text}`)
    }
  }
}
