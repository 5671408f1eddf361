/**
 * The replica of one region on this store: its Raft node, its log, and the requests that wait for it. The store's loop drives
 * it: a peer has no fiber and no timer.
 *
 * - Uninitialised: created by a Raft message. It votes, but has no range until it receives a snapshot or its parent splits.
 * - Initialised: it has a range. While a snapshot replaces its data, it applies no entries and answers no reads.
 * - Frozen: it is the source of a merge. It takes part in Raft, but rejects reads, writes, splits and conf changes.
 * - Damaged: it rejects requests, but stays in the peer map (damage.ts). Unless it is `voting`, it is also halted:
 *   it ignores Raft messages and applies no entries.
 * - Destroyed: removed from the peer map. Code that kept a reference must check `destroyed` before it uses the peer.
 */

import type { EngineError } from "@reefkv/engine"
import { findPeerById, type metapb, type PeerId, type RegionId } from "@reefkv/wire"
import { type Config, type Entry, RawNode } from "../../raft/index.ts"
import type { RegionError } from "../contract/RegionError.ts"
import type { AdminDone, Answer } from "../contract/Router.ts"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { StoreEvent } from "../contract/StoreEvent.ts"
import type { HaltKind } from "../disk/damageRecord.ts"
import type { ConfChangePosition, Freeze } from "../disk/records.ts"
import type { KeySampler } from "./KeySampler.ts"
import type { PeerStorage } from "./PeerStorage.ts"
import { type PendingWrite, ProposalQueue } from "./proposals.ts"
import { ReadQueue } from "./reads.ts"
import type { RegionSize } from "./regionSize.ts"
import type { HeldRequest } from "./storeMessage.ts"

/** A split that waits for ids from the scheduler. `caller` is undefined if a split check requested it, and not a client. */
export interface PendingSplit {
  /** The region's version when the ids were requested. */
  readonly version: number
  readonly caller: { readonly answer: Answer<AdminDone>; readonly deadlineMs: number } | undefined
}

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

/** What the leader of a merge's source has asked its peers, and their answers; see command/merge/rounds.ts. */
export interface MergeRound {
  readonly phase: "probe" | "frozen"
  /** The source region as it was at the start of the round. */
  readonly source: metapb.Region
  readonly target: metapb.Region
  /**
   * Identifies the round in requests and answers. For a probe it is the leader's commit index, otherwise
   * `Freeze.index`.
   */
  readonly index: number
  readonly term: number
  readonly sinceTick: number
  readonly ready: Set<PeerId>
  /** Peers whose store has lost its peer of the target. */
  readonly withoutTarget: Set<PeerId>
}

/** A leader transfer that waits for a response of its target; see command/transferLeader.ts. */
export interface WantedTransfer {
  readonly targets: ReadonlyArray<metapb.Peer>
  /** The leader's term and commit index when it accepted the request. */
  readonly term: number
  readonly commit: number
  readonly sinceTick: number
}

/** The attempts of a damaged leader to transfer its leadership; see command/handOver.ts. */
export interface HandOvers {
  handOvers: number
  nextHandOverTick: number
}

/** See hibernate.ts. */
export interface Hibernation {
  /** Ticks since the last request, or the last message other than a heartbeat. */
  idleTicks: number
  /** A hibernating peer is not ticked. */
  asleep: boolean
  /** The leader's request to hibernate, with the peers that have agreed. */
  ask: { readonly atTick: number; readonly agreed: Set<PeerId> } | undefined
  /** The tick at which a hibernating follower wakes its leader, in case the leader is gone. */
  slowCheckTick: number
}

/**
 * The role and leader that the peer had at its last Ready. leadership.ts compares them with Raft's state to detect
 * changes.
 */
export interface SeenLeader {
  /** The term in which this peer led; 0 if it did not lead. */
  ledTerm: number
  leaderId: PeerId
  leaderTerm: number
}

/** Derives Raft's configuration from the store's. `random` must be uniform in [0, 1). */
export const raftConfigOf = (config: StoreConfig, random: () => number): Config => ({
  electionTicks: config.electionTicks,
  heartbeatTicks: config.heartbeatTicks,
  skipBroadcastCommit: config.commitDelayMs > 0,
  maxEntriesBytesPerMessage: config.maxEntriesBytesPerMessage,
  maxInflightMessages: config.maxInflightMessages,
  maxInflightBytes: config.maxInflightBytes,
  maxUncommittedBytes: config.maxUncommittedBytes,
  maxCommittedBytesPerReady: config.maxCommittedBytesPerReady,
  preVote: true,
  checkQuorum: true,
  readOnly: "safe",
  random
})

/** What the leader's next region heartbeat contains; see heartbeats.ts. */
export interface RegionReport {
  /** The traffic since the last heartbeat. */
  bytesWritten: number
  keysWritten: number
  bytesRead: number
  keysRead: number
  /** Keys read and written in the present window, and the samples of a busy region: see traffic.ts. */
  keysInWindow: number
  sampler: KeySampler | undefined
  /** When the next heartbeat is due. */
  nextMs: number
  /** Unix seconds of the last heartbeat sent by this peer; 0 before the first. */
  sentAtSeconds: number
  /** Ids of the pending peers in the last heartbeat. */
  pendingPeerIds: ReadonlyArray<PeerId>
}

export interface PeerOptions {
  readonly region: metapb.Region
  readonly meta: metapb.Peer
  readonly storage: PeerStorage
  /** The same object for all peers of a store. */
  readonly raftConfig: Config
  readonly size: RegionSize
  /** See Raft's `PeerStart.voteQuietTicks`: 0 for a new peer, undefined for one that may have voted before. */
  readonly voteQuietTicks: number | undefined
  readonly nowMs: number
}

export class Peer {
  readonly regionId: RegionId
  readonly id: PeerId
  /** The last published region. `Regions` replaces it and never changes its fields. It lists no peers while uninitialised. */
  region: metapb.Region
  /**
   * This peer's entry in `region.peers`. An uninitialised peer uses the receiver field of the message that created it.
   */
  meta: metapb.Peer
  readonly storage: PeerStorage
  readonly raft: RawNode
  size: RegionSize
  private proposalQueue: ProposalQueue | undefined
  private readQueue: ReadQueue | undefined
  /** Accepted writes of this pass, which `proposePending` puts into entries. */
  pendingWrites: Array<PendingWrite> | undefined
  /** Requests that wait for the end of a leader transfer; see heldRequests.ts. */
  held: Array<HeldRequest> | undefined
  wantedTransfer: WantedTransfer | undefined
  /** The tick at which a transfer of this peer's leadership has timed out. */
  transferEndsTick = 0
  /** True while the peer is in the store's list of touched peers: see `StoreState.touch`. */
  touched = false
  destroyed = false
  /** Why the peer was halted; see damage.ts. */
  damaged: string | undefined
  /** Whether the halt is permanent, or under which condition it ends. Only meaningful while `damaged` is set. */
  haltKind: HaltKind = "halt"
  /** Set while a `damaged` peer takes part in Raft; see voteWhileDamaged.ts. */
  voting: HandOvers | undefined
  /** The tick of the first vote request that a halted peer has received since its last message from a leader. */
  leaderlessSinceTick: number | undefined
  /** Set while the peer runs although its rows or its log are wrong or unreadable; see mismatch.ts. */
  mismatch: ({ readonly error: EngineError } & HandOvers) | undefined
  /** The peer sends no snapshot before this time, because the last one failed on damaged data. */
  nextSnapshotMs = 0
  /** Set while a learner's snapshot waits for the region's split (splitFirst.ts). */
  splitWait: { readonly sinceMs: number; untilMs: number } | undefined = undefined
  /**
   * The index of the last split or merge entry that this leader proposed. `hasLease` is false while that entry is
   * committed but not applied.
   */
  rangeChangeIndex = 0
  pendingSplit: PendingSplit | undefined
  splitCheckPending = false
  freeze: Freeze | undefined
  mergeRound: MergeRound | undefined
  /**
   * The peers that have sent messages but are not listed in `region`, at most `peerCacheMax`. An uninitialised peer
   * needs their store ids to answer.
   */
  peerCache: Map<PeerId, metapb.Peer> | undefined
  /** When each other peer last sent a message to this leader. Undefined while this peer does not lead, or hibernates. */
  lastHeardMs: Map<PeerId, number> | undefined
  /** Peers that this leader removed and still sends tombstone messages to: see tombstoneResend.ts. */
  tombstoneResends: ReadonlyArray<{ readonly from: Peer; readonly to: metapb.Peer; readonly untilTick: number }> = none
  /** Log position of the last conf change applied here. Undefined if there was none since the last start or snapshot. */
  lastConfChange: ConfChangePosition | undefined
  /**
   * The start of the stale-peer timer (stalePeer.ts): when this peer last received an append or heartbeat, led,
   * hibernated, or asked the scheduler for its region. `raft.leaderId` cannot show whether the leader is alive, because
   * learners and uninitialised peers have no election timer, and so never forget a leader.
   */
  leaderHeardMs: number
  /**
   * The highest confVer at which this peer is known to have been a member, taken from the messages addressed to it.
   * Tracked only while it is uninitialised.
   */
  memberAtConfVer = 0
  staleCheckPending = false
  /** Committed entries that wait for the next pass. */
  applyBacklog: ReadonlyArray<Entry> = none
  /** Set when the peer must be destroyed: the loop's next engine write contains its tombstone. */
  destroyOrder: DestroyOrder | undefined
  /** Written by hibernate.ts alone. */
  readonly hibernation: Hibernation = { idleTicks: 0, asleep: false, ask: undefined, slowCheckTick: 0 }
  /** Written by leadership.ts alone. */
  readonly seen: SeenLeader = { ledTerm: 0, leaderId: 0, leaderTerm: 0 }
  readonly report: RegionReport
  /** Estimated size of the entries in the log. */
  logBytes = 0
  /** The applied index at the last round of log GC, and the applied index when the log was last found to be small. */
  logGcIndex = 0
  smallLogIndex = 0
  /**
   * See `RegionStatus`. These indexes are not stored, so they start at the applied index when the peer is created or
   * has applied a snapshot.
   */
  lastWriteIndex: number
  lastDeleteRangeIndex: number

  constructor(options: PeerOptions) {
    const { storage } = options
    this.regionId = options.region.id
    this.id = options.meta.id
    this.region = options.region
    this.meta = options.meta
    this.storage = storage
    this.size = options.size
    this.leaderHeardMs = options.nowMs
    this.lastWriteIndex = storage.applyState.appliedIndex
    this.lastDeleteRangeIndex = this.lastWriteIndex
    this.report = {
      bytesWritten: 0,
      keysWritten: 0,
      bytesRead: 0,
      keysRead: 0,
      keysInWindow: 0,
      sampler: undefined,
      nextMs: options.nowMs,
      sentAtSeconds: 0,
      pendingPeerIds: none
    }
    this.raft = new RawNode(
      options.raftConfig,
      {
        id: options.meta.id,
        appliedIndex: storage.applyState.appliedIndex,
        ...(options.voteQuietTicks === undefined ? {} : { voteQuietTicks: options.voteQuietTicks })
      },
      storage
    )
  }

  get proposals(): ProposalQueue {
    this.proposalQueue ??= new ProposalQueue()
    return this.proposalQueue
  }
  get reads(): ReadQueue {
    this.readQueue ??= new ReadQueue()
    return this.readQueue
  }

  /**
   * Releases the memory that a peer without requests and messages does not need. A later request allocates it again.
   */
  rest(): void {
    this.raft.rest()
    if (this.applyBacklog.length === 0) this.applyBacklog = none
    if (this.proposalQueue?.isEmpty) this.proposalQueue = undefined
    if (this.readQueue?.size === 0) this.readQueue = undefined
  }

  get isInitialized(): boolean {
    return this.region.peers.length > 0
  }
  /** True if the peer ignores Raft messages and applies no entries. */
  get isHalted(): boolean {
    return this.damaged !== undefined && this.voting === undefined
  }
  get hibernating(): boolean {
    return this.hibernation.asleep
  }
  get isLeader(): boolean {
    return this.raft.isLeader
  }
  get appliedIndex(): number {
    return this.storage.applyState.appliedIndex
  }
  get appliedTerm(): number {
    return this.storage.applyState.appliedTerm
  }
  /** The leader of the current term, if this peer knows it. */
  get leader(): metapb.Peer | undefined {
    return this.raft.leaderId === 0 ? undefined : this.findPeer(this.raft.leaderId)
  }

  findPeer(peerId: PeerId): metapb.Peer | undefined {
    return findPeerById(this.region, peerId) ?? this.peerCache?.get(peerId)
  }
  rememberPeer(peer: metapb.Peer): void {
    if (findPeerById(this.region, peer.id) !== undefined) return
    this.peerCache ??= new Map()
    if (this.peerCache.size >= peerCacheMax && !this.peerCache.has(peer.id)) this.peerCache.clear()
    this.peerCache.set(peer.id, peer)
  }

  notLeader(): RegionError {
    const isUnknown = this.isLeader || this.raft.isLeaderLost
    return { _tag: "NotLeader", regionId: this.regionId, leader: isUnknown ? undefined : this.leader }
  }

  /**
   * True if this leader may answer a read from its applied data, without asking other peers.
   *
   * Once the leader has allowed a replica read in its term, it must also have applied all committed entries. The reason
   * is that a follower can apply an entry before the leader does, and a client that has read the new value on the
   * follower must not read the old value on the leader.
   */
  hasReadLease(nowMs: number, leaseMs: number): boolean {
    if (this.raft.readsElsewhere && this.raft.commit > this.appliedIndex) return false
    return this.hasLease(nowMs, leaseMs)
  }
  /**
   * True if this leader may use its commit index as read index, without asking other peers:
   *
   * - The lease of its last answered heartbeat round is valid.
   * - It has applied an entry of its own term, and so everything that earlier leaders acknowledged.
   * - No split of the region is committed but not applied here. Leaders of the new regions may accept writes already.
   * - The region is not frozen. The target of its merge may accept writes already.
   */
  hasLease(nowMs: number, leaseMs: number): boolean {
    const raft = this.raft
    if (!raft.isLeader || this.damaged !== undefined || this.appliedTerm !== raft.term) return false
    if (this.rangeChangeIndex > this.appliedIndex && raft.commit >= this.rangeChangeIndex) return false
    if (this.freeze !== undefined) return false
    const basis = raft.leaseBasis()
    return basis !== undefined && nowMs < basis + leaseMs
  }

  /** Throws if the peer's state is inconsistent. Slow: for tests and the simulator. */
  invariants(): void {
    this.raft.assertInvariants()
    this.proposals.invariants(this.appliedIndex)
    if (this.appliedIndex > this.storage.lastIndex()) {
      throw new Error(
        `region ${this.regionId}: applied index ${this.appliedIndex} is above the log's last index ${this.storage.lastIndex()}`
      )
    }
  }
}

const peerCacheMax = 16

/** Builds the map for `Peer.lastHeardMs`, with a time for each other member. */
export const heardFrom = (peer: Peer, atMs: (other: metapb.Peer) => number): Map<PeerId, number> =>
  new Map(peer.region.peers.filter(({ id }) => id !== peer.id).map((other) => [other.id, atMs(other)]))

/** One empty list for all peers, to save memory. */
const none: ReadonlyArray<never> = Object.freeze([])
