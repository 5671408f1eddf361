/** API version dual: requests of clients that know a region by its rounded bounds (roundedRegion.ts of the wire package). */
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
import type { Command, CommandRequest, Environment, Plan } from "../command/Command.ts"

export const isRawRequest = <Request extends CommandRequest, Response>(
  { method }: Command<Request, Response>,
  request: Request & { readonly isRawKv?: boolean; readonly isRaw?: boolean }
): boolean => request.isRawKv ?? request.isRaw ?? method.name.startsWith("Raw")

export const withExactId = <Request extends CommandRequest>(request: Request): Request => ({
  ...request,
  context: request.context && { ...request.context, regionId: exactRegionId(request.context.regionId) }
})

export const roundedRegions = (regions: ReadonlyArray<metapb.Region>): Array<metapb.Region> =>
  regions.flatMap((region) => roundedRegion(region) ?? [])

/** For a transactional request: its client decodes the bounds in the error. */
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

/** The stored form of the end of a transactional range. The rounded end of the request's region becomes its exact end. */
export const storedEnd = (
  { config, region }: Environment,
  context: kvrpcpb.Context | undefined,
  end: Uint8Array
): Uint8Array => {
  const bound = toRegionBound(config.apiVersion, "txn", end)
  const exact = config.apiVersion === "DUAL" ? region(context?.regionId ?? 0)?.region.endKey : undefined
  return exact !== undefined && equalBytes(roundedBound(exact), bound) ? exact : bound
}

/** A raw client goes through a range from bound to bound, so with rounded bounds it would skip keys. */
export const needsExactBounds = <Response>(plan: Plan<Response>): boolean =>
  plan.type === "walk" || (plan.type === "write" && plan.writes.some(({ type }) => type === "deleteRange"))

/** Makes a raw client replace the rounded region by the exact one. */
export const exactBoundsError = ({ region }: Environment, regionId: number): errorpb.Error => {
  const exact = region(regionId)?.region
  return exact === undefined ? regionError.regionNotFound(regionId) : regionError.epochNotMatch([exact])
}
