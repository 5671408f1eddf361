/**
 * Converts a region of a cluster with API version `dual` into the form that TiKV's transactional clients are given
 * (docs/internals/decisions/0030-one-default.md).
 *
 * These clients fail on a region bound that is not in memcomparable encoding. Such a bound is therefore rounded up to
 * the next memcomparable key. The rounded region contains the same transactional keys as the real region, but different
 * raw keys. It gets a different id, so that a store can recognise a raw client that was given rounded bounds.
 */
import type { Region } from "./generated/metapb.ts"
import type { RegionId } from "./ids.ts"
import { compareBytes } from "./keys/bytes.ts"
import { encodeMemcomparable, firstKeyFrom, isMemcomparable } from "./keys/memcomparable.ts"

/**
 * This offset is added to the id of a rounded region. No scheduler allocates this many ids, so it cannot collide with a
 * real id.
 */
const roundedIdOffset = 2 ** 48

/**
 * The `caller_id` that ReefKV's own clients and stores send to the scheduler. They receive exact bounds, and round the
 * bounds themselves if needed.
 */
export const OWN_CALLER_ID = "reefkv"

export const isRoundedId = (id: RegionId): boolean => id >= roundedIdOffset
export const exactRegionId = (id: RegionId): RegionId => (isRoundedId(id) ? id - roundedIdOffset : id)

const isRound = (bound: Uint8Array): boolean => bound.length === 0 || isMemcomparable(bound)

export const hasRoundBounds = ({ endKey, startKey }: Region): boolean => isRound(startKey) && isRound(endKey)

export const roundedBound = (bound: Uint8Array): Uint8Array =>
  isRound(bound) ? bound : encodeMemcomparable(firstKeyFrom(bound))

/**
 * Returns the region with rounded bounds. A region whose bounds are already memcomparable is returned unchanged.
 * Returns undefined if the region can contain no transactional key.
 */
export const roundedRegion = (region: Region): Region | undefined => {
  if (hasRoundBounds(region)) return region
  const { endKey, id, startKey } = region
  if (endKey.length > 0 && compareBytes(firstKeyFrom(startKey), firstKeyFrom(endKey)) >= 0) return undefined
  return { ...region, id: id + roundedIdOffset, startKey: roundedBound(startKey), endKey: roundedBound(endKey) }
}
