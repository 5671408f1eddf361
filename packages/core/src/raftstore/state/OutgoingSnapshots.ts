/**
 * The snapshots that this store is sending, and the peers that catch up from them. Only the store's loop changes the
 * records.
 *
 * A peer gets one snapshot at a time, and the store sends at most `snapshotSendsMax` in total. One receiving store must
 * not occupy all of these slots. So it gets at most `snapshotSendsMax - 1` slots, and only one slot while its transfers
 * are slow.
 */
import {
  compareBytes,
  compareEnds,
  type metapb,
  type PeerId,
  type RegionId,
  rangesOverlap,
  type StoreId
} from "@reefkv/wire"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { Transfer } from "../workers/snapshot/Transfer.ts"
import { CatchUp } from "./CatchUp.ts"
import type { SnapshotGate } from "./PeerStorage.ts"

interface Sending {
  /** The region when the snapshot was requested. */
  readonly region: metapb.Region | undefined
  readonly toStoreId: StoreId | undefined
  catchUp: CatchUp | undefined
  wasCleared: boolean
}

const none: ReadonlyArray<CatchUp> = []

export class OutgoingSnapshots implements SnapshotGate {
  private readonly sendsMax: number
  private readonly sending = new Map<string, Sending>()
  private readonly catchingUp = new Map<RegionId, ReadonlyArray<CatchUp>>()
  /** The stores whose last transfer was slow. */
  private readonly slowStores = new Set<StoreId>()
  private readonly isWithheld: (regionId: RegionId, toPeerId: PeerId) => boolean

  /** `isWithheld` returns true if the region may be damaged, or if its split would waste the snapshot. */
  constructor(
    limits: Pick<StoreConfig, "snapshotSendsMax">,
    isWithheld: (regionId: RegionId, toPeerId: PeerId) => boolean = () => false
  ) {
    this.isWithheld = isWithheld
    this.sendsMax = limits.snapshotSendsMax
  }

  get size(): number {
    return this.sending.size
  }
  isSending(regionId: RegionId, toPeerId: PeerId): boolean {
    return this.sending.has(keyOf(regionId, toPeerId))
  }
  maySend(regionId: RegionId, toPeerId: PeerId, toStoreId?: StoreId): boolean {
    return (
      this.blockersOf(toStoreId).length === 0 &&
      !this.isSending(regionId, toPeerId) &&
      !this.isWithheld(regionId, toPeerId) &&
      this.catchUpOf(regionId, toPeerId)?.isPaused !== true
    )
  }
  /** Reserves a slot for a snapshot. Returns false if it may not be sent now: Raft then tries again later. */
  begin(regionId: RegionId, toPeerId: PeerId, region?: metapb.Region, toStoreId?: StoreId): boolean {
    if (!this.maySend(regionId, toPeerId, toStoreId)) return false
    this.sending.set(keyOf(regionId, toPeerId), { region, toStoreId, catchUp: undefined, wasCleared: false })
    return true
  }

  /** Returns the running transfers that block another snapshot to the given store. One of them must end first. */
  private blockersOf(toStoreId: StoreId | undefined): ReadonlyArray<Sending> {
    const all = [...this.sending.values()]
    if (all.length >= this.sendsMax) return all
    if (toStoreId === undefined) return []
    const same = all.filter((one) => one.toStoreId === toStoreId)
    const isSlow = this.slowStores.has(toStoreId) || same.some(({ catchUp }) => catchUp?.transfer.isSlow)
    return isSlow || same.length >= this.sendsMax - 1 ? same : []
  }
  /**
   * Returns when the transfers that block a snapshot to this store last made progress, or undefined if nothing blocks
   * it.
   */
  queueProgressMs(toStoreId: StoreId): number | undefined {
    const times = this.blockersOf(toStoreId).flatMap(({ catchUp }) => catchUp?.progressMs ?? [])
    return times.length === 0 ? undefined : Math.max(...times)
  }

  /** Records the attempt that `begin` has admitted. */
  track(regionId: RegionId, toPeerId: PeerId, term: number, transfer: Transfer): CatchUp {
    const known = this.catchUpOf(regionId, toPeerId)
    const catchUp = known?.term === term ? known : new CatchUp(regionId, toPeerId, term, transfer)
    catchUp.onAttempt(transfer)
    this.catchingUp.set(regionId, [...this.catchUpsOf(regionId).filter((one) => one !== known), catchUp])
    this.sending.get(keyOf(regionId, toPeerId))!.catchUp = catchUp
    return catchUp
  }
  catchUps(): ReadonlyArray<CatchUp> {
    return this.catchingUp.size === 0 ? none : [...this.catchingUp.values()].flat()
  }
  catchUpsOf(regionId: RegionId): ReadonlyArray<CatchUp> {
    return this.catchingUp.get(regionId) ?? none
  }
  private catchUpOf(regionId: RegionId, toPeerId: PeerId): CatchUp | undefined {
    return this.catchUpsOf(regionId).find(({ peerId }) => peerId === toPeerId)
  }
  forget(catchUp: CatchUp): void {
    const others = this.catchUpsOf(catchUp.regionId).filter((one) => one !== catchUp)
    if (others.length === 0) this.catchingUp.delete(catchUp.regionId)
    else this.catchingUp.set(catchUp.regionId, others)
  }

  /**
   * Flags the pending snapshots that overlap the region. Called before its rows are deleted, because its peer is
   * destroyed or applies a snapshot.
   */
  onClearing({ endKey, startKey }: metapb.Region): void {
    for (const one of this.sending.values()) {
      const { region } = one
      if (region !== undefined && rangesOverlap(region.startKey, region.endKey, startKey, endKey)) one.wasCleared = true
    }
  }
  /**
   * True if rows of `sent` may have been deleted since `begin`. That is also assumed if a merge has made `sent` larger
   * than the region passed to `begin`, because `onClearing` did not watch the added range.
   */
  wasCleared(sent: metapb.Region, toPeerId: PeerId): boolean {
    const one = this.sending.get(keyOf(sent.id, toPeerId))
    if (one?.region === undefined || one.wasCleared) return true
    return compareBytes(sent.startKey, one.region.startKey) < 0 || compareEnds(sent.endKey, one.region.endKey) > 0
  }
  end(regionId: RegionId, toPeerId: PeerId): void {
    const { catchUp, toStoreId } = this.sending.get(keyOf(regionId, toPeerId)) ?? {}
    this.sending.delete(keyOf(regionId, toPeerId))
    if (catchUp === undefined || toStoreId === undefined) return
    if (catchUp.transfer.isSlow) this.slowStores.add(toStoreId)
    else if (catchUp.phase === "replaying") this.slowStores.delete(toStoreId)
  }
}

const keyOf = (regionId: RegionId, peerId: PeerId): string => `${regionId}/${peerId}`
