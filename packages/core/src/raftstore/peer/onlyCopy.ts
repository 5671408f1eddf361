/**
 * Damage of a region's only voter. No other replica can replace it, so it keeps serving, and only the reads that meet the damage
 * fail. That is safe because an engine verifies every read, and because applying a write reads no data.
 */
import type { EngineError } from "@reefkv/engine"
import { withOnlyCopyAdvice } from "@reefkv/engine/internal"
import type { metapb } from "@reefkv/wire"
import { DATA_DAMAGED } from "@reefkv/wire/internal"
import { isOnlyVoter } from "../state/isOnlyVoter.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

export const isOnlyCopy = (store: StoreState, peer: Peer | undefined): boolean =>
  peer !== undefined && isOnlyVoter(peer.region, store.storeId)

/** Reports the first damage of a region by an event, and then in each store heartbeat. */
export const noteDamage = (store: StoreState, { id: peerId, regionId }: Peer, error: EngineError): void => {
  if (store.servedDamage.has(regionId)) return
  store.servedDamage.set(regionId, error)
  store.nextStoreHeartbeatMs = store.nowMs
  const message = withOnlyCopyAdvice(error.message, store.services.engineKind)
  store.emit({ type: "PeerDamaged", storeId: store.storeId, regionId, peerId, message, isServing: true })
}

/**
 * True for a damage record whose cause every later read finds again, so that an only voter may run in spite of it. Releases up to 0.5
 * wrote such records for only voters too. They have nothing but the text.
 */
export const isFoundByReads = (record: string): boolean =>
  /^(the value (of|that) |entry \d+ of group \d+ is corrupt)/.test(record)

/**
 * Keeps a store of only voters running when the engine's background work meets damage. If the engine cannot write its file any more,
 * the store refuses further writes and serves reads. `stored` counts until the peers are loaded.
 */
export const surviveEngineDamage = (store: StoreState, stored: ReadonlyArray<metapb.Region>): void =>
  store.engine.onDamage?.((error, { canFlush }) => {
    // The loop finds the mismatch in the engine's list at its next tick, and acts on it region by region.
    if (error.range !== undefined && canFlush) return true
    const regions = store.phase === "running" ? store.regions.all() : stored
    if (regions.length === 0 || !regions.every((region) => isOnlyVoter(region, store.storeId))) return false
    if (!canFlush)
      store.writeRefusal = `${DATA_DAMAGED}the store only serves reads: ${withOnlyCopyAdvice(error.message, store.services.engineKind)}`
    const run = (): void => {
      // The engine does not know whose page it is.
      const [first] = store.peers.values()
      if (first !== undefined) noteDamage(store, first, error)
    }
    store.mailbox.put({ type: "result", run })
    return true
  })
