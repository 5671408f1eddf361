/**
 * Halts a peer if its log, its data or its snapshot is corrupt, or if its data differs from the majority's, or if it has lost
 * entries that it acknowledged.
 *
 *   a read throws "corrupt" (client, worker, log) ─▶ the region is identified by key or group id ─▶ its peer is halted
 *     ─▶ a damage record is written beside the region's state and synced, so that the peer stays halted after a restart
 *     ─▶ each store heartbeat names the region: the scheduler replaces the peer
 *     ─▶ the peer is destroyed like any removed peer, with its damage record
 *
 * A halted peer rejects requests and applies no entries. It neither votes nor acknowledges entries, because the lost data may
 * be what it voted for. If no region can be identified, the store must stop (docs/decisions/0008-damage-at-rest.md).
 * A region's only voter halts only if Raft itself cannot go on (onlyCopy.ts). Lost writes, which no read notices, are in mismatch.ts.
 */

import type { EngineError, RaftLogService, WriteBatch } from "@reefkv/engine"
import { adviceForEngine, isCorruption } from "@reefkv/engine/internal"
import type { RegionId } from "@reefkv/wire"
import { parseRegionKey, putDamage, putRegionState } from "../disk/records.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { refuseAll } from "./destroy.ts"
import { isOnlyCopy, noteDamage } from "./onlyCopy.ts"
import { regionNotFound } from "./requestChecks.ts"

/** Halts the peer. The loop's next engine write contains its damage record. */
export const markDamaged = (store: StoreState, peer: Peer, message: string): void => {
  if (peer.damaged !== undefined || peer.destroyed) return
  haltDamaged(store, peer, message)
  store.damageDue.push(peer)
  store.touch(peer)
}

/** Halts the peer without writing a damage record. */
export const haltDamaged = (store: StoreState, peer: Peer, cause: string): void => {
  const message = adviceForEngine(cause, store.services.engineKind)
  peer.damaged = message
  store.counters.peersDamaged++
  store.emit({ type: "PeerDamaged", storeId: store.storeId, regionId: peer.regionId, peerId: peer.id, message })
  store.damagedRegionIds.add(peer.regionId)
  store.nextStoreHeartbeatMs = store.nowMs
  refuseAll(store, peer, regionNotFound(peer.regionId), "the peer is damaged")
}

/** A leader's heartbeat has a commit index only up to the entries that the receiver has acknowledged. */
export const lostEntries = (acknowledged: number, lastIndex: number): string =>
  `it has acknowledged entry ${acknowledged}, but its log ends at ${lastIndex}: the data directory is an older copy`

/** Halts the peer if Raft has read a corrupt log entry. */
export const noticeLogDamage = (store: StoreState, peer: Peer): void => {
  const { damage } = peer.storage
  if (damage !== undefined) markDamaged(store, peer, damage)
}

/** Writes the damage records of newly halted peers. True if the batch must be synced. */
export const writeDamage = (store: StoreState, batch: WriteBatch): boolean => {
  let written = false
  for (const peer of store.damageDue.splice(0)) {
    // A destroyed peer needs no record, and its tombstone may be in this batch. An uninitialised peer is not created at the
    // next start, so it needs none either.
    if (peer.destroyed || peer.destroyOrder !== undefined || !peer.isInitialized) continue
    putDamage(batch, peer.regionId, peer.damaged ?? "")
    // The corrupt record may be the region's state. The peer still has it in memory: write it again. While a snapshot is
    // applied, the state on disk is newer than the peer's.
    const snapshot = store.incoming.stateOf(peer.regionId)
    if (snapshot !== "applying" && snapshot !== "inPlace") {
      putRegionState(batch, { kind: "Normal", region: peer.region, removedPeerId: 0, freeze: peer.freeze })
    }
    written = true
  }
  return written
}

/** True if the error is corrupt data of one region: its peer is halted, and the store continues. */
export const containDamage = (store: StoreState, error: unknown): boolean => {
  if (!isCorruption(error)) return false
  const { groupId, cf, key } = error
  if (groupId !== undefined) return haltFor(store, groupId, error)
  if (cf === undefined || key === undefined) return false
  if (cf !== "raft") {
    const owner = store.regions.byKey(key)
    // Data outside all regions is left of a destroyed peer: it is deleted and never read.
    return owner === undefined || haltFor(store, owner.id, error)
  }
  const parsed = parseRegionKey(key)
  // A corrupt removal record belongs to a destroyed peer: ignore it. The vote request that needed it stays unanswered.
  if (parsed?.tail === "removal") return true
  return parsed !== undefined && haltFor(store, parsed.regionId, error)
}

/** As `containDamage`, for a read of a region by a client or a worker. Such a read leaves no work of the loop half done. */
export const containReadDamage = (store: StoreState, error: unknown, regionId: RegionId | undefined): boolean => {
  if (!isCorruption(error)) return false
  const { cf, key } = error
  const record = cf === "raft" && key !== undefined ? parseRegionKey(key) : undefined
  // The halt writes this record again, without which the store would not start.
  if (record?.tail === "state") return containDamage(store, error)
  // The region may have split or merged since the read.
  const owner = cf !== "raft" && key !== undefined ? store.regions.byKey(key)?.id : record?.regionId
  const peer = store.peers.get(owner ?? regionId ?? 0)
  if (peer !== undefined && isOnlyCopy(store, peer)) {
    noteDamage(store, peer, error)
    return true
  }
  if (containDamage(store, error)) return true
  if (cf !== undefined && cf !== "raft" && regionId !== undefined) {
    if (peer !== undefined && peer.damaged === undefined) haltForPage(store, peer, error)
    return true
  }
  // A stop would take away the regions that no other store can serve.
  if (![...store.peers.values()].some((one) => isOnlyCopy(store, one))) return false
  if (peer !== undefined) markDamaged(store, peer, error.message)
  return true
}

/** For an outdated or misplaced page that a read has met. */
const haltForPage = (store: StoreState, peer: Peer, error: EngineError): void => {
  markDamaged(store, peer, error.message)
  // The engine must learn the range of the mismatch, so that it repairs its file and the loop halts any other replica in that range.
  // The answer is not needed: it repeats the error that the peer is halted for.
  store.offLoop(store.services.workers.scrub, { region: peer.region, allRecords: false, verifies: true }, () => {})
}

const haltFor = (store: StoreState, regionId: RegionId, error: EngineError): boolean => {
  const peer = store.peers.get(regionId)
  if (peer === undefined) return false
  markDamaged(store, peer, error.message)
  return true
}

/** An empty log for damaged peers, whose real log must not be read. */
export const noLog: Pick<RaftLogService, "group" | "term" | "entries"> = {
  group: () => undefined,
  term: () => undefined,
  entries: () => []
}
