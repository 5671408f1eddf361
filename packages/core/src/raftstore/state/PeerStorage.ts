/**
 * Raft's read access to one peer's log: its bounds from the RaftLog, the applied and truncated positions from the engine's
 * apply state, and a bounded cache of the newest entries.
 *
 * Why a crash loses nothing that a store has acknowledged:
 *
 * 1. Each pass appends to the log with one sync. Votes, append responses and a leader's own acknowledgement follow that sync.
 * 2. Data, region states and apply states are written to the engine in one atomic batch per pass, usually without a sync. A
 *    crash can lose the newest batches. The applied index that is left still matches the data, and the store applies the
 *    entries after it again.
 * 3. The log is compacted only after `engine.sync` has made an apply state durable that includes the removed entries
 *    (workers/logGc.ts).
 * 4. A snapshot's data is synced before the log is reset, and a tombstone before the log is destroyed. If the store crashes in
 *    between, its next start does the second step (`startLog`, loop/Store.ts).
 * 5. The first state of a split's child is written and synced in the same batch as its parent's, before the child sends a
 *    message. Votes that the child gave while it was uninitialised stay in its log.
 *
 * After a restart, commit = max(stored commit, applied), and applied ≤ last index of the log.
 */
import { EngineError, type GroupAppend, type RaftLogService } from "@reefkv/engine"
import { decode, encode, eraftpb, type metapb, type PeerId, type RegionId, type StoreId } from "@reefkv/wire"
import type { Storage } from "../../raft/storage.ts"
import { type Entry, emptyBytes, entryBytes, type HardState, type Snapshot } from "../../raft/types.ts"
import { confStateOf } from "../codec/confState.ts"
import type { ApplyState } from "../disk/records.ts"
import { isFailedRead, isProvenDamage, isUnreadable } from "../disk/unreadable.ts"

/** Entries kept in memory per peer, in bytes; older ones are read from the log. */
export const entryCacheBytesMax = 512 * 1024

export const encodeHardState = (state: HardState): Uint8Array => encode(eraftpb.HardState, state)
export const decodeHardState = (bytes: Uint8Array | undefined): HardState => {
  if (bytes === undefined) return { term: 0, vote: 0, commit: 0 }
  const { term, vote, commit } = decode(eraftpb.HardState, bytes)
  return { term, vote, commit }
}

/** The log of a peer when the peer is created. */
export interface LogStart {
  readonly hardState: HardState
  readonly lastIndex: number
  readonly lastTerm: number
  /**
   * The reset to write if the log does not match the data. It must be written no later than the peer's first vote or
   * entry.
   */
  readonly reset: GroupAppend | undefined
}

/**
 * Compares the log with the region's applied position. If they do not match, the log is reset to that position. This happens
 * in two cases: the region is new, with no log or only the votes of an uninitialised peer; or the store crashed after a
 * snapshot's data was synced and before the log was reset.
 *
 * A reset keeps the vote of the current term, because the candidate may have counted it. Throws if the log was compacted above
 * the applied index: the data lacks entries that cannot be read any more.
 */
export const startLog = (raftLog: LogReads, regionId: RegionId, apply: ApplyState): LogStart => {
  const group = raftLog.group(regionId)
  const hard = decodeHardState(group?.state)
  if (group !== undefined && group.truncated.index > apply.appliedIndex) {
    throw new EngineError({
      reason: "corrupt",
      groupId: regionId,
      message: `region ${regionId}: the log starts after index ${group.truncated.index} but data is applied only up to ${apply.appliedIndex}: the data is an older copy than the log`
    })
  }
  const fits =
    group === undefined
      ? apply.appliedIndex === 0
      : group.lastIndex >= apply.appliedIndex && raftLog.term(regionId, apply.appliedIndex) === apply.appliedTerm
  if (fits) {
    return {
      hardState: { ...hard, commit: Math.max(hard.commit, apply.appliedIndex) },
      lastIndex: group?.lastIndex ?? 0,
      lastTerm: group?.lastTerm ?? 0,
      reset: undefined
    }
  }
  const term = Math.max(hard.term, apply.appliedTerm)
  const hardState = { term, vote: term === hard.term ? hard.vote : 0, commit: apply.appliedIndex }
  return {
    hardState,
    lastIndex: apply.appliedIndex,
    lastTerm: apply.appliedTerm,
    reset: {
      groupId: regionId,
      entries: [],
      reset: { index: apply.appliedIndex, term: apply.appliedTerm },
      state: encodeHardState(hardState)
    }
  }
}

export type LogReads = Pick<RaftLogService, "group" | "term" | "entries">

/** One empty cache for all peers without cached entries, to save memory. */
const noCache: Array<Entry> = []
Object.freeze(noCache)

/** Limits how many snapshots a store sends at the same time. */
export interface SnapshotGate {
  maySend(regionId: RegionId, toPeerId: PeerId, toStoreId?: StoreId): boolean
}

export class PeerStorage implements Storage {
  private readonly raftLog: LogReads
  /** Set when an entry that Raft reads is corrupt. Raft gets "unavailable", and the loop halts the peer (damage.ts). */
  damage: string | undefined
  /**
   * Set when a read of entries has failed, until the loop handles it. Raft gets "unavailable", and reads again later.
   */
  failedRead: EngineError | undefined
  /** The first index of the last read that has failed. */
  private failedIndex = 0
  /**
   * The published apply state. Each pass replaces the object instead of mutating it. All 0 while the peer is
   * uninitialised.
   */
  applyState: ApplyState
  private last: number
  private lastEntryTerm: number
  /** The newest entries, up to `last` without gaps. Can be empty. */
  private cache: Array<Entry> = noCache
  private cacheBytes = 0
  private region: metapb.Region
  /** The log's state at the peer's creation. Cleared when Raft has read it in `initialState`. */
  private start: LogStart | undefined
  /** `LogStart.reset`, until the loop appends it. */
  pendingReset: GroupAppend | undefined
  /** True if entries were appended since the last `releaseIdleCache`. */
  private appended = false
  private readonly gate: SnapshotGate

  constructor(raftLog: LogReads, region: metapb.Region, applyState: ApplyState, gate: SnapshotGate) {
    this.raftLog = raftLog
    this.gate = gate
    this.region = region
    this.applyState = applyState
    const start = startLog(raftLog, region.id, applyState)
    this.start = start
    this.last = start.lastIndex
    this.lastEntryTerm = start.lastTerm
    this.pendingReset = start.reset
  }

  private get regionId(): RegionId {
    return this.region.id
  }

  initialState(): { hardState: HardState; confState: ReturnType<typeof confStateOf> } {
    const start = this.start
    if (start === undefined) throw new Error(`region ${this.regionId}: the initial state was read twice`)
    this.start = undefined
    return { hardState: start.hardState, confState: confStateOf(this.region) }
  }
  firstIndex(): number {
    return this.applyState.truncatedIndex + 1
  }
  lastIndex(): number {
    return this.last
  }
  term(index: number): number | "compacted" | "unavailable" {
    if (index === this.last) return this.lastEntryTerm
    const { truncatedIndex, truncatedTerm } = this.applyState
    if (index < truncatedIndex) return "compacted"
    if (index === truncatedIndex) return truncatedTerm
    if (index > this.last) return "unavailable"
    const cached = this.cached(index)
    if (cached !== undefined) return cached.term
    try {
      return this.raftLog.term(this.regionId, index) ?? "unavailable"
    } catch (error) {
      // Throw instead of returning "unavailable", which Raft would treat as a different term. The exception aborts
      // Raft's step halfway, so it must name the group, which lets the loop halt this peer.
      if (!isUnreadable(error)) throw error
      const { message, path, reason } = error
      throw new EngineError({ reason, message, path, groupId: this.regionId, isUnreadable: true, cause: error })
    }
  }
  /** True if the next entry to apply could not be read. */
  get failsToApply(): boolean {
    return this.failedIndex === this.applyState.appliedIndex + 1
  }
  entries(from: number, to: number, maxBytes: number): ReadonlyArray<Entry> | "compacted" | "unavailable" {
    if (from < this.firstIndex()) return "compacted"
    if (to > this.last + 1) return "unavailable"
    if (from >= to) return []
    const cacheFrom = this.last - this.cache.length + 1
    const source =
      from >= cacheFrom ? this.cache.slice(from - cacheFrom, to - cacheFrom) : this.readLog(from, to, maxBytes)
    if (source === undefined) return "unavailable"
    let bytes = 0
    for (let i = 0; i < source.length; i++) {
      bytes += entryBytes(source[i]!)
      if (bytes > maxBytes && i > 0) return source.slice(0, i)
    }
    return source
  }
  /**
   * Returns metadata without data. The worker that sends the snapshot reads index, term and data from one engine snapshot, so
   * the index that it sends can be higher (workers/snapshot/generate.ts).
   */
  snapshot(to: number): Snapshot | "temporarilyUnavailable" {
    const { appliedIndex, appliedTerm } = this.applyState
    const toStoreId = this.region.peers.find(({ id }) => id === to)?.storeId
    if (appliedIndex === 0 || !this.gate.maySend(this.regionId, to, toStoreId)) {
      return "temporarilyUnavailable"
    }
    const confState = confStateOf(this.region)
    return { metadata: { index: appliedIndex, term: appliedTerm, confState }, data: emptyBytes }
  }

  /** Records entries that have become durable. They replace all earlier entries at the same or higher indexes. */
  onAppended(entries: ReadonlyArray<Entry>): void {
    if (entries.length === 0) return
    const first = entries[0]!
    if (first.index > this.last + 1) {
      throw new Error(`region ${this.regionId}: appended from ${first.index} after last index ${this.last}`)
    }
    this.appended = true
    const overlap = this.last - first.index + 1
    for (let i = 0; i < overlap && this.cache.length > 0; i++) this.cacheBytes -= entryBytes(this.cache.pop()!)
    if (this.cache === noCache) this.cache = []
    for (const entry of entries) {
      this.cache.push(entry)
      this.cacheBytes += entryBytes(entry)
    }
    const last = entries[entries.length - 1]!
    this.last = last.index
    this.lastEntryTerm = last.term
    this.trimCache()
  }

  /** A pass that applied entries of this peer was published. */
  onApplied(region: metapb.Region, applyState: ApplyState): void {
    this.region = region
    this.applyState = applyState
  }

  /** A snapshot replaced the log and the data. */
  onReset(region: metapb.Region, applyState: ApplyState): void {
    this.region = region
    this.applyState = applyState
    this.last = applyState.appliedIndex
    this.lastEntryTerm = applyState.appliedTerm
    this.cache = noCache
    this.cacheBytes = 0
  }

  /** Empties the cache if no entry was appended since the last call. */
  releaseIdleCache(): void {
    if (!this.appended) this.releaseCache()
    this.appended = false
  }
  releaseCache(): void {
    this.cache = noCache
    this.cacheBytes = 0
  }

  /**
   * Reads entries from the log. If an entry is corrupt or unreadable, sets `damage` or `failedRead` and returns
   * undefined.
   */
  private readLog(from: number, to: number, maxBytes: number): ReadonlyArray<Entry> | undefined {
    try {
      return this.raftLog.entries(this.regionId, from, to, maxBytes)
    } catch (error) {
      if (isFailedRead(error)) {
        this.failedRead = error
        this.failedIndex = from
        return undefined
      }
      if (!isProvenDamage(error) || error.groupId === undefined) throw error
      this.damage = error.message
      return undefined
    }
  }

  private cached(index: number): Entry | undefined {
    return this.cache[index - (this.last - this.cache.length + 1)]
  }
  private trimCache(): void {
    if (this.cacheBytes <= entryCacheBytesMax) return
    let drop = 0
    // Trim to half the limit, so that a full cache is not trimmed at each append.
    while (this.cacheBytes > entryCacheBytesMax / 2 && drop < this.cache.length - 1) {
      this.cacheBytes -= entryBytes(this.cache[drop]!)
      drop++
    }
    this.cache = this.cache.slice(drop)
  }
}
