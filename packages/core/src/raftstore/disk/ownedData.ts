import type { EngineService, KeyRange, WriteBatch } from "@reefkv/engine"
import { compareBytes, type metapb, type RegionId } from "@reefkv/wire"
import { dataFamiliesOf } from "./dataFamilies.ts"
import { isProvenDamage, isSuspectRead } from "./unreadable.ts"

/**
 * The range whose data an initialised peer may delete, because no other peer of this store owns a part of it. An uninitialised
 * peer owns no data. Its region has empty bounds, and with these a deletion would clear the whole store.
 */
export interface OwnedRange {
  readonly _owner: RegionId
  readonly start: Uint8Array
  readonly end: Uint8Array
}
export const ownedRange = (region: metapb.Region): OwnedRange | undefined =>
  region.peers.length === 0 ? undefined : { _owner: region.id, start: region.startKey, end: region.endKey }

export const deleteOwnedData = (engine: EngineService, batch: WriteBatch, range: OwnedRange): void => {
  for (const cf of dataFamiliesOf(engine)) {
    if (range.end.length === 0) batch.deleteFrom(cf, range.start)
    else batch.deleteRange(cf, range.start, range.end)
  }
}

/**
 * The ranges that contain data but belong to none of `regions`, which must be all initialised regions of this store, ascending by
 * start key. Throws EngineError.
 */
export const unownedRanges = (engine: EngineService, regions: ReadonlyArray<metapb.Region>): Array<KeyRange> => {
  const gaps: Array<KeyRange> = []
  let start: Uint8Array = new Uint8Array(0)
  for (const region of regions) {
    if (compareBytes(start, region.startKey) < 0) gaps.push({ start, end: region.startKey })
    start = region.endKey
  }
  // The last region may end at +∞.
  if (regions.length === 0 || start.length > 0) gaps.push({ start, end: new Uint8Array(0) })
  return gaps.filter((gap) => hasData(engine, gap))
}

/** A block that cannot be read counts as data. It may be the very reason why its replica was removed. */
const hasData = (engine: EngineService, range: KeyRange): boolean => {
  let found = false
  try {
    for (const cf of dataFamiliesOf(engine)) {
      engine.latest.scan(cf, { ...range, limit: 1, keyOnly: true }, () => {
        found = true
      })
    }
  } catch (error) {
    if (isProvenDamage(error) || isSuspectRead(error)) return true
    throw error
  }
  return found
}
