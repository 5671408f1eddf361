/**
 * Handles rounded region bounds, with the API version `dual`. Transactional clients can only decode memcomparable
 * bounds, so they are given regions whose bounds are rounded to that form (roundedRegion.ts in the wire package).
 */
import {
  equalBytes,
  type errorpb,
  exactRegionId,
  type kvrpcpb,
  type metapb,
  regionError,
  roundedBound,
  roundedRegion,
  toRegionBound
} from "@reefkv/wire"
import type { CommandRequest, Environment, Plan } from "./Command.ts"

export const withExactId = <Request extends CommandRequest>(request: Request): Request => ({
  ...request,
  context: request.context && { ...request.context, regionId: exactRegionId(request.context.regionId) }
})

export const roundedRegions = (regions: ReadonlyArray<metapb.Region>): Array<metapb.Region> =>
  regions.flatMap((region) => roundedRegion(region) ?? [])

/** Rounds the region bounds in an error for a transactional request, because its client decodes them. */
export const roundedError = (error: errorpb.Error): errorpb.Error => {
  const { epochNotMatch, keyNotInRegion: outside } = error
  return {
    ...error,
    epochNotMatch: epochNotMatch && { currentRegions: roundedRegions(epochNotMatch.currentRegions) },
    keyNotInRegion: outside && {
      ...outside,
      startKey: roundedBound(outside.startKey),
      endKey: roundedBound(outside.endKey)
    }
  }
}

/**
 * Converts the end of a transactional range to stored form. If it equals the rounded end of the request's region, the
 * exact end is returned instead.
 */
export const storedEnd = (
  { config, region }: Environment,
  context: kvrpcpb.Context | undefined,
  end: Uint8Array
): Uint8Array => {
  const bound = toRegionBound(config.apiVersion, "txn", end)
  const exact = config.apiVersion === "DUAL" ? region(context?.regionId ?? 0)?.region.endKey : undefined
  return exact !== undefined && equalBytes(roundedBound(exact), bound) ? exact : bound
}

/**
 * Returns true for scans and range deletions. A raw client steps through such a range from one region bound to the
 * next, so it would skip keys with rounded bounds.
 */
export const needsExactBounds = <Response>(plan: Plan<Response>): boolean =>
  plan.type === "walk" || (plan.type === "write" && plan.writes.some(({ type }) => type === "deleteRange"))

/** Creates the error that makes a raw client replace its rounded region with the exact region. */
export const exactBoundsError = ({ region }: Environment, regionId: number): errorpb.Error => {
  const exact = region(regionId)?.region
  return exact === undefined ? regionError.regionNotFound(regionId) : regionError.epochNotMatch([exact])
}
