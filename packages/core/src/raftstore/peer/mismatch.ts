/**
 * Classifies the damage that the engine reports by itself. A mismatch is a key range whose rows differ from their
 * digest, which in the SQLite engine is the checksum of their block, because the disk has lost or damaged a write. A
 * mismatch outside all regions is ignored, because a range is always cleared before a peer gets it.
 *
 * The loop acts on the engine's current list of mismatches, never on the result of a check. Deleting a range removes
 * its mismatches from that list, so a slow check cannot halt a peer whose data was replaced meanwhile. The list names
 * keys instead of regions, so a mismatch also follows its rows through splits, merges and recoveries.
 */
import { EngineError, type EngineService, rejoinAdvice, withOnlyCopyAdvice } from "@reefkv/engine"
import type { metapb } from "@reefkv/wire"
import { DATA_DAMAGED } from "@reefkv/wire"
import { dataFamiliesOf } from "../disk/dataFamilies.ts"
import { asUnreadable } from "../disk/unreadable.ts"
import { isOnlyVoter } from "../state/isOnlyVoter.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { contain, execute, isOnlyCopy, roleOf } from "./damage.ts"
import { type Action, decide, type Fault } from "./damagePolicy.ts"

/** While the number of mismatches stays the same, they are compared with the regions only once in this many ticks. */
const pollTicks = 16

const mismatchesOf = ({ digests }: EngineService): ReadonlyArray<EngineError> => digests?.mismatches() ?? []

/** Called at each tick, because the engine also finds mismatches by itself while it writes. */
export const pollMismatches = (store: StoreState): void => {
  const count = mismatchesOf(store.engine).length
  const isDue = count + store.mismatchedPeers.size > 0 && store.tick % pollTicks === 0
  if (count !== store.mismatchCount || isDue) containMismatches(store)
}

/** Asks the loop to call `containMismatches`. Any fiber may call this. */
export const onMismatchFound = (store: StoreState): void =>
  void store.mailbox.putOnce("mismatches", { type: "result", run: () => containMismatches(store) })

/**
 * Applies the damage policy to each peer that a mismatch affects, and ends the reports that no longer apply. Throws if
 * the store must stop.
 */
export const containMismatches = (store: StoreState, mismatches = mismatchesOf(store.engine)): void => {
  store.mismatchCount = mismatches.length
  const affected = new Map<Peer, EngineError>()
  let ofRecords: EngineError | undefined
  for (const error of mismatches) {
    const owners = ownersOf(store, error)
    if (error.isUnreadable === true) {
      for (const peer of error.cf === "raft" ? [undefined] : owners) contain(store, peer, "failed read", error)
    } else if (error.cf === "raft") ofRecords ??= error
    else for (const peer of owners) affected.set(peer, error)
  }
  if (ofRecords !== undefined) containRecords(store, "lost write in records", ofRecords)
  for (const peer of store.mismatchedPeers) {
    const { error } = peer.mismatch!
    if (peer.destroyed) endReport(store, peer)
    else if (error.isUnreadable === true) {
      const recheck = error.isOfPageCheck
        ? store.pageRecheck
        : store.rechecks.get(error.cf === "raft" ? undefined : peer)
      if (recheck === undefined) endReport(store, peer)
    } else if (error.range === undefined || store.engine.digests === undefined) {
      // The engine does not list this mismatch, so the store cannot tell when it ends. As with a minority hash, the
      // peer halts permanently once its region no longer needs it.
      contain(store, peer, "minority hash", error)
    } else if (!affected.has(peer) && ofRecords === undefined) endReport(store, peer)
  }
  for (const [peer, error] of affected) contain(store, peer, "lost write in rows", error)
}

const endReport = (store: StoreState, peer: Peer): void => {
  peer.mismatch = undefined
  store.mismatchedPeers.delete(peer)
}

/** Returns the peers with rows in the mismatch's range, except peers whose data is about to be deleted or replaced. */
export const ownersOf = (store: StoreState, { cf, range }: EngineError): ReadonlyArray<Peer> => {
  if (range === undefined || !dataFamiliesOf(store.engine).some((family) => family === cf)) return []
  return store.regions
    .overlapping(range.start, range.end)
    .map(({ id }) => store.peers.get(id)!)
    .filter((peer) => peer.destroyOrder === undefined && !peer.isReplacing)
}

/**
 * Applies the damage policy for a fault in the store's records to every peer, because a lost record can belong to any
 * region. Throws if the store must stop.
 */
export const containRecords = (store: StoreState, fault: Fault, error: EngineError): void => {
  // Treat a needed voter that has already reported a mismatch like an only voter. It may have been the only voter until
  // the scheduler began to promote its learners.
  const isOnly = (peer: Peer): boolean =>
    isOnlyCopy(store, peer) || (peer.mismatch !== undefined && roleOf(store, peer) === "needed voter")
  const peers = [...store.peers.values()]
  const isStoreNeeded = peers.some(isOnly)
  if (decide(fault, { role: "spare", isStoreNeeded }) === "stop the store") {
    if (error.isUnreadable === true) throw error
    const { message, path } = error
    throw new EngineError({ reason: "corrupt", message: `${message}; ${rejoinAdvice}`, path, cause: error })
  }
  for (const peer of peers) {
    const role = isOnly(peer) ? "only voter" : roleOf(store, peer)
    execute(store, peer, decide(fault, { role, isStoreNeeded }), error)
  }
}

/**
 * Chooses the action after the engine's background work has failed. The engine does not know which region owns the bad
 * page, so the store keeps running only if it is the only voter of all its regions.
 */
const afterFailedWork = ({ storeId }: StoreState, regions: ReadonlyArray<metapb.Region>): Action => {
  const isAlone = regions.length > 0 && regions.every((region) => isOnlyVoter(region, storeId))
  return decide("failed background work", { role: isAlone ? "only voter" : "spare", isStoreNeeded: isAlone })
}

/**
 * Handles a failed read after which the engine cannot write any more. If the policy lets the store keep running, it
 * reports the error and serves reads until its next engine write fails and stops it.
 */
export const watchFatalRead = (store: StoreState): void =>
  store.engine.onFatalRead?.((cause) => {
    const run = (): void => {
      const error = asUnreadable(cause)
      const action = afterFailedWork(store, store.regions.all())
      if (action === "stop the store") throw error
      const [first] = store.peers.values()
      if (first !== undefined) execute(store, first, action, error)
    }
    store.mailbox.put({ type: "result", run })
  })

/**
 * Handles damage that the engine finds in its background work. If the policy lets the store keep running but the engine
 * cannot write its file any more, the store refuses writes and serves only reads. `stored` provides the regions until
 * the peers are loaded.
 */
export const surviveEngineDamage = (store: StoreState, stored: ReadonlyArray<metapb.Region>): void =>
  store.engine.onDamage?.((error, { canFlush }) => {
    // The loop finds the mismatch in the engine's list at its next tick, and acts on it region by region.
    if (error.range !== undefined && canFlush) return true
    const action = afterFailedWork(store, store.phase === "running" ? store.regions.all() : stored)
    if (action === "stop the store") return false
    if (!canFlush)
      store.writeRefusal = `${DATA_DAMAGED}the store only serves reads: ${withOnlyCopyAdvice(error.message, store.services.engineKind)}`
    const run = (): void => {
      const [first] = store.peers.values()
      if (first !== undefined) execute(store, first, action, error)
    }
    store.mailbox.put({ type: "result", run })
    return true
  })
