/**
 * Handles the requests of region leaders: heartbeats, requests for split ids, and split reports. A heartbeat is
 * accepted or rejected as a whole. Ids for a split are allocated only if the request's epoch is not older than the
 * epoch that the scheduler knows.
 */

import { type metapb, pdpb, type RegionId, SPLIT_KEYS_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { isOnTikv } from "../cluster/abilities.ts"
import { checkRegionShape, epochText, judgeHeartbeat, metaChanged } from "../cluster/heartbeat.ts"
import { confVerOf, versionOf } from "../cluster/RegionInfo.ts"
import { isTombstone } from "../cluster/StoreInfo.ts"
import { schedulerError } from "../common/SchedulerError.ts"
import { allocSplitIds } from "../records/IdAllocator.ts"
import { checkBootstrapped, type Parts, whenBootstrapped } from "../state/Parts.ts"

/** The maximum number of new regions per ask-split request of our stores, which send several for a larger split. */
const splitCountMax = 1_000

/** True if `right` starts where `left` ends. */
const touch = (left: metapb.Region, right: metapb.Region): boolean =>
  left.endKey.length > 0 && Buffer.compare(left.endKey, right.startKey) === 0

export const makeRegionReports = (parts: Parts) => {
  const { cluster, events, ids, operators } = parts

  /**
   * Returns why the region gets no ids for a split, or undefined if it does. A region is rejected if it is unknown, if
   * it has an older version or conf_ver, or if it has the known epoch but another range or other peers. A newer epoch
   * is accepted, because the heartbeat with that epoch may arrive later, on another stream. This is safe: the store
   * checks the epoch again when it proposes and applies the split.
   */
  const whyNotSplit = (region: metapb.Region) => {
    const known = cluster.regions.get(region.id)
    if (known === undefined) {
      return schedulerError("notFound", `region ${region.id} is not known`, pdpb.ErrorType.REGION_NOT_FOUND)
    }
    const behind = versionOf(region) < versionOf(known.meta) || confVerOf(region) < confVerOf(known.meta)
    if (behind) {
      return schedulerError("stale", `region ${region.id} at ${epochText(region)} is behind ${epochText(known.meta)}`)
    }
    const sameEpoch = versionOf(region) === versionOf(known.meta) && confVerOf(region) === confVerOf(known.meta)
    if (sameEpoch && metaChanged(region, known.meta)) {
      return schedulerError(
        "stale",
        `region ${region.id} at ${epochText(region)} is known with another range or other peers`
      )
    }
    return undefined
  }

  const askBatchSplit = Effect.fnUntraced(function* (region: metapb.Region, count: number) {
    yield* checkBootstrapped(parts)
    const malformed = checkRegionShape(region)
    if (malformed !== undefined) return yield* schedulerError("refused", malformed)
    // TiKV requests all ids of a split at once.
    const countMax = isOnTikv(cluster, region) ? SPLIT_KEYS_MAX : splitCountMax
    if (!Number.isSafeInteger(count) || count < 1 || count > countMax) {
      return yield* schedulerError(
        "refused",
        `the number of new regions must be between 1 and ${countMax}, got ${count}`
      )
    }
    const stale = whyNotSplit(region)
    if (stale !== undefined) {
      if (events.listening()) events.emit({ type: "SplitRefused", regionId: region.id, reason: stale.message })
      return yield* stale
    }
    const given = yield* allocSplitIds(ids, region, count)
    if (events.listening()) {
      events.emit({
        type: "SplitIdsGiven",
        regionId: region.id,
        version: versionOf(region),
        newRegionIds: given.map((id) => id.newRegionId)
      })
    }
    return given
  })

  const reportBatchSplit = Effect.fnUntraced(function* (regions: ReadonlyArray<metapb.Region>) {
    yield* checkBootstrapped(parts)
    for (const region of regions) {
      const malformed = checkRegionShape(region)
      if (malformed !== undefined) return yield* schedulerError("refused", malformed)
    }
    for (let at = 1; at < regions.length; at++) {
      if (!touch(regions[at - 1]!, regions[at]!)) {
        return yield* schedulerError(
          "refused",
          `region ${regions[at]!.id} does not start where region ${regions[at - 1]!.id} ends`
        )
      }
    }
    // The report does not change the region map, because it contains no leaders and terms. The store also sends
    // heartbeats for the new regions, and those update the map.
    if (events.listening()) events.emit({ type: "SplitReported", regionIds: regions.map((region) => region.id) })
  })

  return {
    regionHeartbeat: (heartbeat: pdpb.RegionHeartbeatRequest) =>
      whenBootstrapped(parts, () => {
        const refuse = (reason: "stale" | "refused", regionId: RegionId, text: string) => {
          if (events.listening()) events.emit({ type: "RegionHeartbeatRefused", regionId, reason: text })
          return Effect.fail(schedulerError(reason, text))
        }
        const verdict = judgeHeartbeat(cluster.regions, heartbeat, parts.nowMs())
        const id = heartbeat.region?.id ?? 0
        if (verdict._tag === "Malformed") return refuse("refused", id, verdict.reason)
        if (verdict._tag === "Stale") return refuse("stale", id, verdict.reason)
        const { previous, region } = verdict
        const leaderStoreId = region.leader?.storeId ?? 0
        const store = cluster.store(leaderStoreId)
        if (store !== undefined && isTombstone(store)) {
          return refuse("refused", id, `store ${leaderStoreId} is a tombstone`)
        }
        const evicted = cluster.putRegion(region)
        if (
          events.listening() &&
          (evicted.length > 0 ||
            previous === undefined ||
            !previous.reported ||
            previous.leader?.id !== region.leader?.id ||
            metaChanged(previous.meta, region.meta))
        ) {
          const evictedRegionIds = evicted.map((loser) => loser.meta.id)
          events.emit({ type: "RegionChanged", regionId: id, region: region.meta, leaderStoreId, evictedRegionIds })
        }
        operators.onRegion(region)
        // A new or a merged region changes the balance of its stores.
        if (previous === undefined || evicted.length > 0) parts.wake()
        return Effect.void
      }),
    askBatchSplit,
    askSplit: (region: metapb.Region) =>
      Effect.map(askBatchSplit(region, 1), ([split]) => ({
        newRegionId: split!.newRegionId,
        newPeerIds: split!.newPeerIds
      })),
    reportBatchSplit
  }
}
