/**
 * Reads regions and their logs directly from a store's files, without changing them. Used for a stopped store, which
 * has no loop, and for the status port of a running store.
 */
import { EngineError, type EngineService, type RaftLogService } from "@reefkv/engine"
import { findPeer, type metapb, type RegionId } from "@reefkv/wire"
import { describeEntry } from "../codec/describeEntry.ts"
import type { LogEntryText, RegionStatus } from "../contract/Router.ts"
import { readAllRegionStates, readApplyState, readDamage, readStoreIdent, type StoreIdent } from "../disk/records.ts"
import { decodeHardState } from "./PeerStorage.ts"

/** The maximum number of entries, and of their bytes, in one answer. */
const logEntriesMax = 1_000
const logBytesMax = 4 * 1024 * 1024

/** The newest `limit` entries, or those from index `from` on. Empty for an unknown region. Throws EngineError. */
export const readLogText = (
  raftLog: RaftLogService,
  regionId: RegionId,
  { from, limit }: { readonly from?: number | undefined; readonly limit: number }
): ReadonlyArray<LogEntryText> => {
  const group = raftLog.group(regionId)
  if (group === undefined) return []
  const count = Math.min(limit, logEntriesMax)
  const first = Math.max(from ?? group.lastIndex - count + 1, group.truncated.index + 1)
  const end = Math.min(first + count, group.lastIndex + 1)
  if (first >= end) return []
  return raftLog.entries(regionId, first, end, logBytesMax).map((entry) => ({
    index: entry.index,
    term: entry.term,
    bytes: entry.data.length,
    text: describeEntry(entry)
  }))
}

export interface StoredStore {
  readonly ident: StoreIdent
  /** Ascending by region id, without removed peers. */
  readonly regions: ReadonlyArray<RegionStatus>
}

/**
 * Reads the state of a stopped store. Undefined if no store has written to this engine. Throws EngineError and
 * RecordError.
 */
export const readStoredStore = (engine: EngineService, raftLog: RaftLogService): StoredStore | undefined => {
  const ident = readStoreIdent(engine.latest)
  if (ident === undefined) return undefined
  const states = readAllRegionStates(engine.latest).filter(({ kind }) => kind !== "Tombstone")
  return {
    ident,
    regions: states
      .map(({ freeze, kind, region }) => ({
        ...statusOf(engine, raftLog, ident.storeId, region, kind === "Applying"),
        mergingInto: freeze?.target.id
      }))
      .sort((a, b) => a.region.id - b.region.id)
  }
}

const statusOf = (
  engine: EngineService,
  raftLog: RaftLogService,
  storeId: number,
  region: metapb.Region,
  isApplying: boolean
): RegionStatus => {
  const { log, damage } = logOf(raftLog, region.id)
  const apply = readApplyState(engine.latest, region.id)
  const hardState = decodeHardState(log?.state)
  const damaged = readDamage(engine.latest, region.id) ?? damage
  const size = engine.approximateSize({ start: region.startKey, end: region.endKey })
  const appliedIndex = apply?.appliedIndex ?? 0
  return {
    region,
    peerId: findPeer(region, storeId)?.id ?? 0,
    leaderPeerId: 0,
    role: damaged !== undefined ? "damaged" : isApplying ? "applying snapshot" : "stopped",
    term: hardState.term,
    appliedIndex,
    // The stored commit index can lag, because it is not written with each entry. Every applied entry is committed too.
    commitIndex: Math.max(hardState.commit, appliedIndex),
    lastIndex: log?.lastIndex ?? 0,
    lastTerm: log?.lastTerm ?? 0,
    truncatedIndex: apply?.truncatedIndex ?? 0,
    lastWriteIndex: appliedIndex,
    lastDeleteRangeIndex: appliedIndex,
    loadedIndex: appliedIndex,
    damage: damaged,
    checked: undefined,
    approximateBytes: size.bytes,
    approximateKeys: size.keys,
    pendingPeerIds: []
  }
}

const logOf = (raftLog: RaftLogService, regionId: RegionId) => {
  try {
    return { log: raftLog.group(regionId), damage: undefined }
  } catch (error) {
    if (error instanceof EngineError && error.reason === "corrupt") return { log: undefined, damage: error.message }
    throw error
  }
}
