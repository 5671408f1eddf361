/**
 * What one pass of the loop applies: committed entries of many regions in one engine batch, and the work that follows
 * the batch's write.
 */
import { type KeyRange, type ReadView, WriteBatch } from "@reefkv/engine"
import type { metapb, RegionId } from "@reefkv/wire"
import type { ConfChangeV2, Entry } from "../../raft/types.ts"
import type { RegionError } from "../contract/RegionError.ts"
import type { AdminDone } from "../contract/Router.ts"
import { type Lineage, readLineage } from "../disk/lineage.ts"
import type { Freeze } from "../disk/records.ts"
import type { Peer } from "./Peer.ts"
import type { Proposal } from "./proposals.ts"

export class ApplyPass {
  readonly batch: WriteBatch = new WriteBatch()
  /** True if the batch contains a tombstone, a split, a merge or a damage record, and so must be synced. */
  sync = false
  /** The total size of the keys and values of all puts. */
  bytes = 0
  /** Number of write commands; a `deleteRange` counts as one. */
  keys = 0
  readonly peers: Array<PeerApply> = []
  readonly destroyed: Array<Peer> = []
  /** Ranges of destroyed peers with too much data for this batch: a worker deletes it. */
  readonly garbage: Array<KeyRange> = []
}

/** What an applied entry changes outside the engine, once the batch is written. */
export type AfterApply =
  | { readonly type: "split"; readonly outcome: SplitOutcome }
  /** A PrepareMerge if `freeze` is set, otherwise a RollbackMerge. */
  | {
      readonly type: "freeze"
      readonly region: metapb.Region
      readonly targetId: RegionId
      readonly freeze: Freeze | undefined
    }
  | { readonly type: "commitMerge"; readonly region: metapb.Region; readonly source: Peer }
  | { readonly type: "abortMerge"; readonly region: metapb.Region; readonly sourceId: RegionId }
  /** `change` is undefined if the members stay the same: the change was rejected, or had been made before. */
  | {
      readonly type: "confChange"
      readonly index: number
      readonly term: number
      readonly change: ConfChangeV2 | undefined
      readonly region: metapb.Region
      readonly summary: string
    }
  | { readonly type: "computeHash"; readonly index: number; readonly context: Uint8Array }
  | { readonly type: "verifyHash"; readonly index: number; readonly hash: Uint8Array; readonly isMajority: boolean }
  | { readonly type: "damaged"; readonly message: string }

/** One peer's part of a pass: its region and positions after the entries that were applied so far. */
export class PeerApply {
  readonly peer: Peer
  region: metapb.Region
  freeze: Freeze | undefined
  appliedIndex: number
  appliedTerm: number
  truncatedIndex: number
  truncatedTerm: number
  /** Set if an entry of this pass has changed the lineage. */
  lineage: Lineage | undefined
  /** The last applied entry removed this peer from its region. Later entries are not applied. */
  removed = false
  /** Entries for the next pass: the batch must be written before they are applied. */
  rest: ReadonlyArray<Entry> = []
  /** The changes to publish after the batch is written, in the order of their entries. */
  readonly after: Array<AfterApply> = []
  /** The applied entries that this peer proposed, with the result for their callers. Undefined stands for success. */
  readonly finished: Array<{ readonly proposal: Proposal; readonly result: AdminDone | RegionError | undefined }> = []

  constructor(peer: Peer) {
    const { appliedIndex, appliedTerm, truncatedIndex, truncatedTerm } = peer.storage.applyState
    this.peer = peer
    this.region = peer.region
    this.freeze = peer.freeze
    this.appliedIndex = appliedIndex
    this.appliedTerm = appliedTerm
    this.truncatedIndex = truncatedIndex
    this.truncatedTerm = truncatedTerm
  }

  /** Returns the lineage after the entries applied so far. `view` must have the state from before this pass. */
  lineageIn(view: ReadView): Lineage {
    return this.lineage ?? readLineage(view, this.peer.region, this.peer)
  }
}

/** The result of applying an admin entry. With `stop`, the region's later entries wait for the next pass. */
export interface AdminOutcome {
  readonly result: AdminDone | RegionError
  readonly stop?: boolean
}

/** A region that a split creates. `skip` is the reason why this store makes no peer for it. */
export interface Child {
  readonly region: metapb.Region
  readonly meta: metapb.Peer
  readonly skip: string | undefined
}
export interface SplitOutcome {
  readonly parent: metapb.Region
  readonly children: ReadonlyArray<Child>
  /** Parent and children, ascending by start key. */
  readonly regions: ReadonlyArray<metapb.Region>
}
