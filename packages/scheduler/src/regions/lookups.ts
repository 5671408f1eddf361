/** Region lookups in memory. A gap between known regions is temporary, after a split or a restart, and not an error. */

import { pdpb, type RegionId } from "@reefkv/wire"
import { isLoadKnown } from "../cluster/load.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { Regions } from "../cluster/Regions.ts"
import type { RegionStatus, SchedulerServiceShape } from "../contract/SchedulerService.ts"

export const toWireRegion = (region: RegionInfo): pdpb.Region =>
  pdpb.Region.create({
    region: region.meta,
    leader: region.leader,
    downPeers: [...region.downPeers],
    pendingPeers: [...region.pendingPeers]
  })

export const toRegionStatus = (region: RegionInfo): RegionStatus => ({
  ...toWireRegion(region),
  term: region.term,
  approximateBytes: region.approximateBytes,
  approximateKeys: region.approximateKeys,
  bytesWritten: region.bytesWritten,
  bytesRead: region.bytesRead,
  keysWritten: region.keysWritten,
  keysRead: region.keysRead,
  intervalSeconds: region.intervalSeconds,
  writeKeysRate: region.writeKeysRate,
  readKeysRate: region.readKeysRate,
  readLoad: isLoadKnown(region) ? region.readLoad : 0,
  writeLoad: isLoadKnown(region) ? region.writeLoad : 0,
  reported: region.reported
})

/** In pdpb a limit of 0 or less means no limit. */
const limitOf = (limit: number): number => (limit <= 0 ? Number.POSITIVE_INFINITY : limit)

export const scan = (
  regions: Regions,
  startKey: Uint8Array,
  endKey: Uint8Array,
  limit: number
): ReadonlyArray<RegionInfo> => regions.tree.scan(startKey, endKey, limitOf(limit))

export type BatchScan =
  | { readonly _tag: "Found"; readonly regions: ReadonlyArray<RegionInfo> }
  /** No known region contains key `at` of `range`. */
  | { readonly _tag: "Gap"; readonly range: pdpb.KeyRange; readonly at: Uint8Array }

/**
 * Returns the regions of several ranges, at most `limit` in total. The ranges must be ascending and must not overlap. A
 * region that overlaps two ranges is returned once. With `containAllKeyRange`, each range must be covered without gaps,
 * up to its end or up to the limit.
 */
export const batchScan = (
  regions: Regions,
  ranges: ReadonlyArray<pdpb.KeyRange>,
  limit: number,
  containAllKeyRange: boolean
): BatchScan => {
  const found: Array<RegionInfo> = []
  const max = limitOf(limit)
  for (const range of ranges) {
    // Scan two more regions than may be returned. One extra region is needed because the first may repeat the last
    // region of the previous range. The second extra region shows whether the result ends because of the limit or
    // because of a gap.
    const part = regions.tree.scan(range.startKey, range.endKey, max - found.length + 2)
    let covered = range.startKey
    let open = false
    for (const region of part) {
      if (Buffer.compare(region.meta.startKey, covered) > 0 && containAllKeyRange) {
        return { _tag: "Gap", range, at: covered }
      }
      if (found.at(-1) !== region) {
        if (found.length >= max) return { _tag: "Found", regions: found }
        found.push(region)
      }
      covered = region.meta.endKey
      open = covered.length === 0
    }
    if (containAllKeyRange && !open) {
      const short = range.endKey.length === 0 || Buffer.compare(covered, range.endKey) < 0
      if (short) return { _tag: "Gap", range, at: covered }
    }
  }
  return { _tag: "Found", regions: found }
}

/** Many lookups at once. Each list has one region id per key of the request; it is 0 if no region is known there. */
export const query = (regions: Regions, request: Parameters<SchedulerServiceShape["queryRegion"]>[0]) => {
  const regionsById = new Map<number, pdpb.RegionResponse>()
  const note = (region: RegionInfo | undefined): RegionId => {
    if (region === undefined) return 0
    if (!regionsById.has(region.meta.id)) regionsById.set(region.meta.id, toWireRegion(region))
    return region.meta.id
  }
  const keyIdMap = request.keys.map((key) => note(regions.tree.find(key)))
  const prevKeyIdMap = request.prevKeys.map((key) => note(regions.tree.findPrevious(key)))
  for (const id of request.ids) note(regions.get(id))
  return { keyIdMap, prevKeyIdMap, regionsById }
}
