/**
 * The snapshots that this store receives: one record per region, from the start of the stream until the data is published.
 * Only the store's loop changes them; other fibers may read a record's state.
 *
 *     open ─▶ receiving ─▶ staged ─▶ applying ─▶ inPlace ─▶ (no record)
 *                 │                     └─▶ failed ─▶ (no record: the peer is destroyed)
 *                 └─▶ dropped ─▶ (no record)
 *
 * | state     | meaning |
 * | --------- | --- |
 * | receiving | the stream's fiber writes the chunks under the region's staging keys |
 * | staged    | all chunks are written, and Raft has accepted the snapshot |
 * | applying  | a worker replaces the region's data, which is now neither the old state nor the new one |
 * | inPlace   | the new data is durable; the loop publishes it in its next pass |
 * | failed    | the worker could not apply the snapshot: the peer is damaged, and its data may be incomplete |
 * | dropped   | rejected, or the peer was destroyed; the stream's fiber may still write or delete staging keys |
 *
 * While a region has a record, a second snapshot of it is rejected, because the chunks of both would mix. In every state but
 * `dropped` the range is reserved: a snapshot of another region that overlaps it is rejected.
 *
 * The stream of a direct snapshot writes to the range itself (peer/directSnapshot.ts), so that range is reserved in
 * every state.
 */
import type { KeyRange } from "@reefkv/engine"
import type { metapb, RegionId, StoreId } from "@reefkv/wire"
import type { Ready } from "../../raft/ready.ts"
import type { Snapshot } from "../../raft/types.ts"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { Lineage } from "../disk/lineage.ts"
import type { ApplyState, Freeze } from "../disk/records.ts"
import type { MergeRecords } from "../workers/snapshot/format.ts"
import type { ReservedRange } from "../workers/snapshot/overlap.ts"
import type { SnapshotHead, StagedSnapshot } from "../workers/snapshot/stage.ts"
import type { Lifecycle } from "./Lifecycle.ts"

export type IncomingProgress =
  | { readonly state: "receiving" }
  | { readonly state: "staged"; readonly staged: StagedSnapshot }
  | { readonly state: "applying" }
  /** `ready` is the Ready that held the snapshot; it is outstanding until the new data is published. */
  | {
      readonly state: "inPlace"
      readonly ready: Ready
      readonly applyState: ApplyState
      /** The total size of the snapshot's keys and values. */
      readonly bytes: number
    }
  | { readonly state: "failed" }
  | { readonly state: "dropped" }

export type IncomingState = IncomingProgress["state"]

export interface IncomingSnapshot extends MergeRecords {
  readonly regionId: RegionId
  /** The region at the snapshot's index. */
  readonly region: metapb.Region
  /** The snapshot as the Raft message carries it: metadata and manifest, without the data. */
  readonly snapshot: Snapshot
  readonly lineage: Lineage | undefined
  readonly isDirect: boolean
  readonly progress: IncomingProgress
}

const nextStates: Readonly<Record<IncomingState, ReadonlyArray<IncomingState>>> = {
  receiving: ["staged", "dropped"],
  staged: ["applying"],
  applying: ["inPlace", "failed"],
  inPlace: [],
  failed: [],
  dropped: []
}

class Incoming implements IncomingSnapshot {
  readonly regionId: RegionId
  readonly region: metapb.Region
  readonly snapshot: Snapshot
  readonly freeze: Freeze | undefined
  readonly lastSourceId: RegionId | undefined
  readonly lineage: Lineage | undefined
  readonly isDirect: boolean
  readonly fromStoreId: StoreId | undefined
  progress: IncomingProgress = { state: "receiving" }

  constructor(
    { freeze, isDirect, lastSourceId, lineage, region, snapshot }: SnapshotHead,
    fromStoreId: StoreId | undefined
  ) {
    this.isDirect = isDirect === true
    this.fromStoreId = fromStoreId
    this.freeze = freeze
    this.lastSourceId = lastSourceId
    this.lineage = lineage
    this.regionId = region.id
    this.region = region
    this.snapshot = snapshot
  }
}

/** Returns the lifecycle of the region's peer, which must show when a snapshot replaces the rows. */
type LifeOf = (regionId: RegionId) => Lifecycle | undefined

export class IncomingSnapshots {
  private readonly receivesMax: number
  private readonly assertInLoop: () => void
  private readonly lifeOf: LifeOf
  private readonly byRegion = new Map<RegionId, Incoming>()

  /** `assertInLoop` throws if the caller is not the store's loop. */
  constructor(
    limits: Pick<StoreConfig, "snapshotReceivesMax">,
    assertInLoop: () => void,
    lifeOf: LifeOf = () => undefined
  ) {
    this.lifeOf = lifeOf
    this.receivesMax = limits.snapshotReceivesMax
    this.assertInLoop = assertInLoop
  }

  get size(): number {
    return this.byRegion.size
  }
  get(regionId: RegionId): IncomingSnapshot | undefined {
    return this.byRegion.get(regionId)
  }
  stateOf(regionId: RegionId): IncomingState | undefined {
    return this.byRegion.get(regionId)?.progress.state
  }
  /** True if the engine does not hold the data that the peer has published: a snapshot is replacing or has replaced it. */
  replacesData(regionId: RegionId): boolean {
    const state = this.stateOf(regionId)
    return state === "applying" || state === "inPlace" || state === "failed"
  }

  /** The record for a new stream, or the reason to reject it. The caller has checked that the range is free. */
  open(head: SnapshotHead, fromStoreId?: StoreId): IncomingSnapshot | string {
    this.assertInLoop()
    const known = this.byRegion.get(head.region.id)
    if (known !== undefined) {
      return `a snapshot at index ${known.snapshot.metadata.index} of the region is ${known.progress.state}`
    }
    const { receiving } = this.counts()
    if (receiving >= this.receivesMax) return `${receiving} snapshots are being received, no more are allowed`
    // One slot stays free for other stores, because this sender's link may be slow.
    const fromSame = [...this.byRegion.values()].filter(
      (one) => one.progress.state === "receiving" && fromStoreId !== undefined && one.fromStoreId === fromStoreId
    ).length
    if (fromSame >= Math.max(1, this.receivesMax - 1)) {
      return `${fromSame} snapshots are being received from store ${fromStoreId}, no more are allowed`
    }
    const snapshot = new Incoming(head, fromStoreId)
    this.byRegion.set(head.region.id, snapshot)
    return snapshot
  }

  move(regionId: RegionId, to: IncomingProgress): void {
    this.assertInLoop()
    const known = this.byRegion.get(regionId)
    if (known === undefined || !nextStates[known.progress.state].includes(to.state)) {
      throw new Error(
        `region ${regionId}: snapshot is ${known?.progress.state ?? "unknown"}, cannot become ${to.state}`
      )
    }
    known.progress = to
    if (to.state === "applying") this.lifeOf(regionId)?.beginReplacing()
  }

  /**
   * Removes the record. Called when the new data is published, or when the stream has ended without a staged snapshot
   * and its staging keys are deleted.
   */
  close(regionId: RegionId): void {
    this.assertInLoop()
    if (this.replacesData(regionId)) this.lifeOf(regionId)?.endReplacing()
    this.byRegion.delete(regionId)
  }

  /**
   * Called when the region's peer was destroyed, which also deleted its staging keys. A stream that is still open may
   * write more staging keys. Its record then stays until the stream's fiber has deleted them.
   */
  onDestroyed(regionId: RegionId): void {
    const state = this.stateOf(regionId)
    if (state === "receiving") this.move(regionId, { state: "dropped" })
    else if (state !== undefined && state !== "dropped") this.close(regionId)
  }

  /** Ranges in which no other region's data may be written. */
  reservations(): ReadonlyArray<ReservedRange> {
    const reserved: Array<ReservedRange> = []
    for (const { isDirect, regionId, region, progress } of this.byRegion.values()) {
      const range: KeyRange = { start: region.startKey, end: region.endKey }
      if (isDirect || progress.state !== "dropped") reserved.push({ regionId, range })
    }
    return reserved
  }

  counts(): Readonly<Record<IncomingState, number>> {
    const counts = { receiving: 0, staged: 0, applying: 0, inPlace: 0, failed: 0, dropped: 0 }
    for (const { progress } of this.byRegion.values()) counts[progress.state] += 1
    return counts
  }
}
