/**
 * Checks merges:
 *
 * - The target region gains exactly the source's range, and gets a higher version than either region had.
 * - When a merge is committed, every replica of its source is frozen, even after a power loss.
 * - A source that has merged never serves again, on any store.
 */
import type { StoreEvent } from "@reefkv/core"
import { epochOf, equalBytes, findPeerById, formatRegion, type metapb, type RegionId, sameEpoch } from "@reefkv/wire"
import type { RunningStore, SimStore } from "../cluster/SimStore.ts"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

export class Merges implements Checker {
  /** The source region of each committed merge, in the state in which it was frozen. */
  private readonly merged = new Map<RegionId, metapb.Region>()
  /** For each source region whose merge was rolled back, its highest version after a rollback. */
  private readonly thawed = new Map<RegionId, number>()
  private readonly world: World

  constructor(world: World) {
    this.world = world
  }

  get committed(): number {
    return this.merged.size
  }
  /** The number of regions that have rolled back a merge. */
  get rolledBack(): number {
    return this.thawed.size
  }

  onStoreEvent(event: StoreEvent): void {
    if (event.type === "MergeCommitted") this.onCommitted(event.source, event.region)
    else if (event.type === "MergeRolledBack") {
      this.thawed.set(event.regionId, Math.max(event.version, this.thawed.get(event.regionId) ?? 0))
      this.checkOneEnd(event.regionId)
    }
  }

  private onCommitted(source: metapb.Region, region: metapb.Region): void {
    const text = `${formatRegion(source)} merged into ${formatRegion(region)}`
    if (equalBytes(source.startKey, region.startKey) === equalBytes(source.endKey, region.endKey)) {
      this.world.fail(`${text}, which does not share exactly one bound with it`)
    }
    if (epochOf(region).version <= epochOf(source).version) this.world.fail(`${text}, whose version is not higher`)
    this.merged.set(source.id, source)
    this.checkOneEnd(source.id)
  }

  private checkOneEnd(regionId: RegionId): void {
    const source = this.merged.get(regionId)
    if (source !== undefined && (this.thawed.get(regionId) ?? 0) > epochOf(source).version) {
      this.world.fail(`the merge of ${formatRegion(source)} was committed and rolled back`)
    }
  }

  probe({ host }: SimStore, { handle }: RunningStore): void {
    if (this.merged.size === 0) return
    for (const peer of handle.peers.values()) {
      const source = this.merged.get(peer.regionId)
      if (source === undefined || findPeerById(source, peer.id) === undefined || peer.damaged !== undefined) continue
      if (peer.freeze === undefined || !sameEpoch(epochOf(peer.region), epochOf(source))) {
        this.world.fail(`${formatRegion(source)} has merged, but on ${host.name} it is not frozen with this epoch`)
      }
    }
  }
}
