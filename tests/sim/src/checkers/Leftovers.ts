/**
 * Finds leaks: whatever a store still keeps at the end of a run but no longer needs. On disk these are records, logs,
 * data and snapshots of regions that have no peer on the store. In memory they are requests, latches, tasks and engine
 * views. A leak would otherwise go unnoticed until a restart, a new peer of the region, a full disk or a full queue.
 */
import { allFamilies, EngineError } from "@reefkv/engine"
import type { RunningStore, SimStore } from "@reefkv/sim"
import { decode, epochOf, formatRegion, raft_serverpb, sameEpoch } from "@reefkv/wire"
import type { PendingCounts } from "./PendingCounts.ts"

const families = allFamilies.filter((cf) => cf !== "raft")
const everything = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Number.MAX_SAFE_INTEGER }
const { PeerState } = raft_serverpb

/** Describes the first leftover on disk; undefined if there is none. */
export const whyLeftOver = (stores: ReadonlyArray<SimStore>): string | undefined => {
  for (const { host, running } of stores) {
    if (running === undefined || running.handle.phase !== "running" || running.handle.applying !== undefined) continue
    const why = unlessUnreadable(() => inRecords(running) ?? inLogs(running) ?? inData(running))
    if (why !== undefined) return `${host.name} keeps ${why}`
  }
  return undefined
}

/**
 * Runs `look`, and returns undefined if the data cannot be read. Unreadable data is not a leak, and other checkers
 * report it.
 */
export const unlessUnreadable = (look: () => string | undefined): string | undefined => {
  try {
    return look()
  } catch (error) {
    if (error instanceof EngineError && (error.reason === "corrupt" || error.reason === "io")) return undefined
    throw error
  }
}

/** Finds a leftover among the store's own records. Their keys are text: see docs/internals/formats.md. */
const inRecords = ({ engine, handle }: RunningStore): string | undefined => {
  const byRegion = new Map<number, Map<string, Uint8Array>>()
  let stray: string | undefined
  engine.latest.scan("raft", everything, (key, value) => {
    const text = new TextDecoder().decode(key)
    const [kind, id, tail = ""] = text.split("/")
    if (kind === "region") {
      const records = byRegion.get(Number(id)) ?? new Map<string, Uint8Array>()
      records.set(tail, value.slice())
      byRegion.set(Number(id), records)
    } else if (!/^store\/(ident$|deleted-ranges$|newest-commit$|wide-values$|safe-points\/)/.test(text))
      stray ??= `the record ${text}`
  })
  if (stray !== undefined) return stray
  for (const [regionId, records] of byRegion) {
    const bytes = records.get("state")
    if (bytes === undefined) return `records of region ${regionId} without a state: ${[...records.keys()]}`
    const { state, region } = decode(raft_serverpb.RegionLocalState, bytes)
    const peer = handle.peers.get(regionId)
    if (state === PeerState.Tombstone) {
      if (peer?.isInitialized) return `a tombstone of region ${regionId}, which has peer ${peer.id} here`
      if (records.has("merged")) return `the last merge of region ${regionId}, which is a tombstone`
      if (records.has("apply")) return `an apply state of region ${regionId}, which is a tombstone`
    } else {
      if (peer === undefined || region === undefined) return `a state of region ${regionId}, which has no peer`
      if (!sameEpoch(epochOf(region), epochOf(peer.region))) {
        return `the state ${formatRegion(region)}, but its peer has ${formatRegion(peer.region)}`
      }
      if (state === PeerState.Merging) return `the freeze of region ${regionId}`
      if (records.has("removal"))
        return `the conf change that removed a peer of region ${regionId}, which has a new one`
    }
    if (records.has("damaged") && peer?.damaged === undefined) {
      return `a damage record of region ${regionId}, whose peer is not damaged`
    }
  }
  return undefined
}

/**
 * Finds a Raft log without a peer. A log that contains only votes is allowed to remain: see "A known leak" in
 * README.md.
 */
const inLogs = ({ raftLog, handle }: RunningStore): string | undefined => {
  for (const regionId of raftLog.groups()) {
    const log = raftLog.group(regionId)
    if (log !== undefined && log.lastIndex > 0 && !handle.peers.has(regionId)) return `the log of region ${regionId}`
  }
  return undefined
}

const inData = ({ engine, handle }: RunningStore): string | undefined => {
  let stray: string | undefined
  for (const cf of families) {
    engine.latest.scan(cf, { ...everything, keyOnly: true }, (key) => {
      if (handle.regions.byKey(key) === undefined) stray = `${new TextDecoder().decode(key)} in ${cf}, of no region`
      return stray === undefined
    })
  }
  return stray
}

/** The counts of a store that must return to 0. */
const pendingIn = ({ engine, router, storage }: RunningStore): ReadonlyArray<readonly [string, number]> => [
  ...router.pending(),
  ...Object.entries(storage?.stats() ?? {}),
  ["openSnapshots", engine.stats().openSnapshots]
]

/** Describes a count of these stores that has never been observed at 0. Returns undefined if there is no such count. */
export const whyPending = (stores: ReadonlyArray<SimStore>, counts: PendingCounts): string | undefined => {
  let why: string | undefined
  for (const { disk, host, running } of stores) {
    if (running?.handle.phase !== "running") continue
    why =
      (disk.readsFail ? `the disk of ${host.name} cannot be read` : counts.look(host.name, pendingIn(running))) ?? why
  }
  return why
}
