/**
 * A region of API version dual as TiKV's transactional clients see it (docs/decisions/0030-one-default.md).
 *
 * These clients fail on a bound that is not memcomparable. So they get such a bound rounded up to the next one that is, which
 * leaves the region the same transactional keys. Its raw keys differ, so the rounded region has another id: by that a store
 * recognises a raw client that was given the wrong bounds.
 */
import type { Region } from "./generated/metapb.ts"
import type { RegionId } from "./ids.ts"
import { compareBytes } from "./keys/bytes.ts"
import { encodeMemcomparable, firstKeyFrom, isMemcomparable } from "./keys/memcomparable.ts"

/** Added to the id of a rounded region. No scheduler allocates so many ids. */
const roundedIdOffset = 2 ** 48

/** The `caller_id` of ReefKV's own clients and stores at the scheduler. They get exact bounds, and round them if they need to. */
export const OWN_CALLER_ID = "reefkv"

export const isRoundedId = (id: RegionId): boolean => id >= roundedIdOffset
export const exactRegionId = (id: RegionId): RegionId => (isRoundedId(id) ? id - roundedIdOffset : id)

const isRound = (bound: Uint8Array): boolean => bound.length === 0 || isMemcomparable(bound)

export const hasRoundBounds = ({ endKey, startKey }: Region): boolean => isRound(startKey) && isRound(endKey)

export const roundedBound = (bound: Uint8Array): Uint8Array =>
  isRound(bound) ? bound : encodeMemcomparable(firstKeyFrom(bound))

/** The region itself if its bounds are memcomparable. Undefined if no transactional key is in it. */
export const roundedRegion = (region: Region): Region | undefined => {
  if (hasRoundBounds(region)) return region
  const { endKey, id, startKey } = region
  if (endKey.length > 0 && compareBytes(firstKeyFrom(startKey), firstKeyFrom(endKey)) >= 0) return undefined
  return { ...region, id: id + roundedIdOffset, startKey: roundedBound(startKey), endKey: roundedBound(endKey) }
}
