/**
 * The scheduler client of an embedded store. It looks regions up in the store instead of the scheduler, because the
 * store has all regions, and learns of a split first.
 */

import { KvError, type PdClient, type RegionInfo } from "@reefkv/client"
import type { RegionStatus, RouterService } from "@reefkv/core"
import type { SingleStoreScheduler } from "@reefkv/scheduler"
import { findPeerById, metapb, RELEASE, rangesOverlap, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Damage } from "./Damage.ts"

const infoOf = ({ leaderPeerId, region }: RegionStatus): RegionInfo => ({
  region,
  leader: findPeerById(region, leaderPeerId)
})

/** Returns a key slightly below `key`, which must not be empty. Few region boundaries can lie between the two keys. */
const shortlyBefore = (key: Uint8Array): Uint8Array =>
  key.at(-1) === 0 ? key.subarray(0, -1) : Uint8Array.of(...key.subarray(0, -1), key.at(-1)! - 1, 0xff, 0xff)

export const makeInProcessPd = (
  storeId: StoreId,
  router: RouterService,
  scheduler: SingleStoreScheduler,
  damage: Damage
): PdClient => {
  const asked = <A>(answer: Effect.Effect<A, { readonly message: string }>): Effect.Effect<A, KvError> =>
    Effect.mapError(answer, (cause) => new KvError({ reason: "unavailable", message: cause.message, cause }))
  const store = metapb.Store.create({ id: storeId, address: "in process", gitHash: RELEASE })
  const at = (key: Uint8Array): RegionInfo | undefined => {
    const status = router.regionByKey(key)
    return status === undefined ? undefined : infoOf(status)
  }
  /**
   * Returns the regions that overlap the range. It walks from each region's end key to the next region, because there
   * are no gaps.
   */
  const overlapping = (start: Uint8Array, end: Uint8Array, limit: number): ReadonlyArray<RegionInfo> => {
    const found: Array<RegionInfo> = []
    for (let info = at(start); info !== undefined && found.length < limit; info = at(info.region.endKey)) {
      const { endKey, startKey } = info.region
      if (!rangesOverlap(start, end, startKey, endKey)) break
      found.push(info)
      if (endKey.length === 0) break
    }
    return found
  }
  /** Fails if the region is damaged: the client would wait for another replica, and there is none. */
  const undamaged = (info: RegionInfo): Effect.Effect<RegionInfo, KvError> => {
    const error = damage.ofRegion(info.region.id)
    return error === undefined ? Effect.succeed(info) : Effect.fail(error)
  }
  const undamagedIfAny = (find: () => RegionInfo | undefined): Effect.Effect<RegionInfo | undefined, KvError> =>
    Effect.suspend(() => {
      const info = find()
      return info === undefined ? Effect.succeed(undefined) : undamaged(info)
    })
  return {
    clusterId: scheduler.clusterId,
    region: (key) => undamagedIfAny(() => at(key)),
    previousRegion: (key) =>
      undamagedIfAny(() => {
        const holding = at(key)
        if (holding === undefined || holding.region.startKey.length === 0) return undefined
        const { startKey } = holding.region
        return overlapping(shortlyBefore(startKey), startKey, Number.POSITIVE_INFINITY).at(-1)
      }),
    regionById: (id) =>
      Effect.sync(() => {
        const status = router.region(id)
        return status === undefined ? undefined : infoOf(status)
      }),
    scanRegions: ({ end, start }, limit) => Effect.sync(() => overlapping(start, end, limit)),
    batchScanRegions: (ranges, limit) =>
      Effect.suspend(() => {
        const found = new Map(
          ranges.flatMap(({ end, start }) => overlapping(start, end, limit)).map((info) => [info.region.id, info])
        )
        return Effect.forEach([...found.values()].slice(0, limit), undamaged)
      }),
    store: (id) => Effect.succeed(id === storeId ? store : undefined),
    allStores: () => Effect.succeed([store]),
    timestampAtOnce: (onTimestamp, onFail) => {
      const ts = scheduler.timestampUnsafe()
      if (ts === undefined) onFail()
      else onTimestamp(ts)
    },
    timestamp: () => asked(scheduler.client.timestamp),
    leadMs: () => Effect.sync(scheduler.time.aheadMs),
    raiseTimestamps: (above) => asked(Effect.as(scheduler.time.raise(above), true)),
    advanceTxnSafePoint: (target) => asked(scheduler.advanceTxnSafePoint(target)),
    gcSafePoint: () => asked(scheduler.client.gcSafePoint),
    advanceGcSafePoint: (target) => asked(Effect.asVoid(scheduler.advanceGcSafePoint(target))),
    updateBackupState: (request) => asked(Effect.map(scheduler.updateBackupState(request), ({ records }) => records)),
    isRestoring: scheduler.isRestoring,
    call: (method) =>
      Effect.fail(new KvError({ reason: "refused", message: `an embedded store has no ${method.name}` }))
  }
}
