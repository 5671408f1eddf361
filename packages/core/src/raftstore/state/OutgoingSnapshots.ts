/**
 * The snapshots that this store is sending: at most one per receiving peer, and `snapshotSendsMax` in total. Only the store's
 * loop changes them. The worker gives a snapshot up after `snapshotTimeoutMs`, so each record ends.
 */
import { compareBytes, compareEnds, type metapb, type PeerId, type RegionId, rangesOverlap } from "@reefkv/wire"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { SnapshotGate } from "./PeerStorage.ts"

interface Sending {
  /** The region when the snapshot was requested. */
  readonly region: metapb.Region | undefined
  wasCleared: boolean
}

export class OutgoingSnapshots implements SnapshotGate {
  private readonly sendsMax: number
  private readonly sending = new Map<string, Sending>()
  private readonly isWithheld: (regionId: RegionId) => boolean

  /** `isWithheld`: true for a region whose damage would fail its snapshot. */
  constructor(
    limits: Pick<StoreConfig, "snapshotSendsMax">,
    isWithheld: (regionId: RegionId) => boolean = () => false
  ) {
    this.isWithheld = isWithheld
    this.sendsMax = limits.snapshotSendsMax
  }

  get size(): number {
    return this.sending.size
  }
  maySend(regionId: RegionId, toPeerId: PeerId): boolean {
    return (
      this.sending.size < this.sendsMax && !this.sending.has(keyOf(regionId, toPeerId)) && !this.isWithheld(regionId)
    )
  }
  /** False if the snapshot may not be sent now: Raft tries again later. */
  begin(regionId: RegionId, toPeerId: PeerId, region?: metapb.Region): boolean {
    if (!this.maySend(regionId, toPeerId)) return false
    this.sending.set(keyOf(regionId, toPeerId), { region, wasCleared: false })
    return true
  }
  /** The rows of `region` are about to be deleted, because their peer is destroyed or applies a snapshot. */
  onClearing({ endKey, startKey }: metapb.Region): void {
    for (const one of this.sending.values()) {
      const { region } = one
      if (region !== undefined && rangesOverlap(region.startKey, region.endKey, startKey, endKey)) one.wasCleared = true
    }
  }
  /** True if `onClearing` may have concerned rows of `sent`, which a merge can have made larger than the region of `begin`. */
  wasCleared(sent: metapb.Region, toPeerId: PeerId): boolean {
    const one = this.sending.get(keyOf(sent.id, toPeerId))
    if (one?.region === undefined || one.wasCleared) return true
    return compareBytes(sent.startKey, one.region.startKey) < 0 || compareEnds(sent.endKey, one.region.endKey) > 0
  }
  end(regionId: RegionId, toPeerId: PeerId): void {
    this.sending.delete(keyOf(regionId, toPeerId))
  }
}

const keyOf = (regionId: RegionId, peerId: PeerId): string => `${regionId}/${peerId}`
