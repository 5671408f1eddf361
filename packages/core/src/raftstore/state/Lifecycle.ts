/**
 * Where a peer is in its life. Only this class changes that, and each change is made before the engine's write that it
 * announces: an engine shows a batch to readers before the write returns. peer/mayRead.ts says what each state allows.
 *
 * A peer can meet several of these conditions at once. Its state is the first one that it meets:
 *
 * | state         | condition |
 * | ------------- | --- |
 * | destroyed     | it has left the store's peer map. Code that kept a reference must check this before it uses the peer |
 * | leaving       | it must be destroyed, or has applied its own removal. Its rows may be gone |
 * | damaged       | it rejects requests. Unless it is `voting`, it also ignores Raft messages (peer/damage.ts) |
 * | replacing     | a snapshot or a split is changing its rows, which no longer match its published region |
 * | uninitialised | a Raft message has created it. It votes, but has no range until a snapshot or its parent's split |
 * | frozen        | it is the source of a merge. It takes part in Raft, but the target may own its keys already |
 * | running       | none of the above |
 */
import type { metapb } from "@reefkv/wire"
import type { StoreEvent } from "../contract/StoreEvent.ts"
import type { HaltKind } from "../disk/damageRecord.ts"
import type { ConfChangePosition, Freeze } from "../disk/records.ts"

export type LifeState = "destroyed" | "leaving" | "damaged" | "replacing" | "uninitialised" | "frozen" | "running"

export type DestroyCause = Extract<StoreEvent, { type: "RegionDestroyed" }>["cause"]

export interface DestroyOrder {
  readonly cause: DestroyCause
  /**
   * The region's epoch after this peer's removal. The tombstone of an uninitialised peer needs it, because such a peer
   * has no epoch of its own.
   */
  readonly epoch: metapb.RegionEpoch
  /**
   * The log position of the conf change that removed this peer, or of a later conf change, as reported by a peer that
   * applied it.
   */
  readonly removal?: ConfChangePosition | undefined
  /** The merge target, if the peer is destroyed because its whole region has merged. */
  readonly mergedInto?: metapb.Region | undefined
  /**
   * True if the merge target destroys this peer: it writes the tombstone, and keeps or replaces the data. The loop must
   * then not destroy the peer itself.
   */
  readonly isByTarget?: boolean
}

/** The attempts of a damaged leader to transfer its leadership; see command/handOver.ts. */
export interface HandOvers {
  handOvers: number
  nextHandOverTick: number
}

/** See peer/damage.ts. */
export interface Damage {
  readonly message: string
  /** Whether the halt is permanent, or under which condition it ends. */
  readonly kind: HaltKind
  /** Set while the peer takes part in Raft; see peer/voteWhileDamaged.ts. */
  readonly voting?: HandOvers
}

export class Lifecycle {
  private current: LifeState
  private rows: "none" | "published" | "replacing" | "deleted"
  private isDestroyed = false
  private order: DestroyOrder | undefined = undefined
  private knownDamage: Damage | undefined = undefined
  private frozenBy: Freeze | undefined = undefined

  constructor(isInitialized: boolean) {
    this.rows = isInitialized ? "published" : "none"
    this.current = this.firstCondition()
  }

  get state(): LifeState {
    return this.current
  }
  get destroyOrder(): DestroyOrder | undefined {
    return this.order
  }
  get damage(): Damage | undefined {
    return this.knownDamage
  }
  get freeze(): Freeze | undefined {
    return this.frozenBy
  }
  /** Unlike the state `replacing`, this also holds for a damaged peer and for one that waits for its destruction. */
  get isReplacing(): boolean {
    return this.rows === "replacing"
  }

  beginReplacing(): void {
    this.rows = "replacing"
    this.update()
  }
  /** The published region matches the rows again. */
  endReplacing(): void {
    if (this.rows === "replacing") this.rows = "published"
    this.update()
  }

  setFreeze(freeze: Freeze | undefined): void {
    this.frozenBy = freeze
    this.update()
  }

  /** Damage has no end: a halted peer resumes only as a new `Peer`. */
  setDamage(damage: Damage): void {
    this.knownDamage = damage
    this.update()
  }

  orderDestruction(order: DestroyOrder): void {
    this.order = order
    this.update()
  }
  /** The peer's tombstone is in the batch that the loop writes next. */
  beginDeleting(): void {
    this.rows = "deleted"
    this.update()
  }
  destroy(): void {
    this.isDestroyed = true
    this.update()
  }

  private update(): void {
    this.current = this.firstCondition()
  }
  private firstCondition(): LifeState {
    if (this.isDestroyed) return "destroyed"
    if (this.order !== undefined || this.rows === "deleted") return "leaving"
    if (this.knownDamage !== undefined) return "damaged"
    if (this.rows === "replacing") return "replacing"
    if (this.rows === "none") return "uninitialised"
    return this.frozenBy === undefined ? "running" : "frozen"
  }
}
