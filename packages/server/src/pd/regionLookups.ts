/**
 * Chooses the region bounds that a client gets in a cluster of API version dual: exact bounds for raw clients, and
 * rounded bounds for transactional clients (docs/internals/decisions/0030-one-default.md).
 *
 * A request does not say whether its client is raw or transactional. But a transactional client asks only for
 * memcomparable keys. So a connection counts as transactional until it asks for any other key, and as raw from then on.
 */

import type { Call } from "@reefkv/rpc"
import type { SchedulerError, SchedulerServiceShape } from "@reefkv/scheduler"
import {
  compareBytes,
  exactRegionId,
  hasRoundBounds,
  isMemcomparable,
  isRoundedId,
  OWN_CALLER_ID,
  type pdpb,
  RESTORE_CALLER_ID,
  type RegionId,
  roundedRegion
} from "@reefkv/wire"
import { Effect } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"

export type RegionLookups = Pick<
  SchedulerServiceShape,
  "getRegion" | "getPrevRegion" | "getRegionById" | "scanRegions" | "batchScanRegions" | "queryRegion"
>

const isRawConnection = new WeakMap<object, boolean>()

/**
 * Returns the exact or the rounding lookups, whichever suits the client of `call`. `keys` are all keys in the request,
 * except for the empty keys that stand for unbounded ranges.
 */
export const lookupsFor = (
  scheduler: SchedulerServiceShape,
  call: Call,
  header: pdpb.RequestHeader | undefined,
  keys: ReadonlyArray<Uint8Array>,
  ids: ReadonlyArray<RegionId> = []
): RegionLookups => {
  if (header?.callerId === OWN_CALLER_ID || header?.callerId === RESTORE_CALLER_ID) return scheduler
  // Do not remember the client's kind for a forwarded call: the forwarding member sends the calls of all its clients
  // over one connection.
  const connection = call.metadata(FORWARDED_HEADER) === undefined ? call.connection : undefined
  let isRaw = connection && isRawConnection.get(connection)
  if (isRaw !== true && keys.length > 0) isRaw = !keys.every(isMemcomparable)
  if (connection !== undefined && isRaw !== undefined) isRawConnection.set(connection, isRaw)
  return isRaw === false || ids.some(isRoundedId) ? roundedLookups(scheduler) : scheduler
}

const isRound = ({ region }: pdpb.Region | pdpb.RegionResponse): boolean =>
  region === undefined || hasRoundBounds(region)

const rounded = <Found extends pdpb.RegionResponse>(found: Found | undefined): Found | undefined => {
  const region = found?.region && roundedRegion(found.region)
  return found && region && { ...found, region }
}

type Bounds = Pick<pdpb.KeyRange, "startKey" | "endKey">

const startsBeforeEnd = ({ startKey }: Bounds, { endKey }: Bounds): boolean =>
  endKey.length === 0 || compareBytes(startKey, endKey) < 0

/**
 * Whether a rounded region still overlaps a requested range. Rounding can move a region's start up to the end of the
 * range, and such a region must be dropped. PD never returns one, and client-go retries for ever if the last region
 * does not contain the end of its range.
 */
const overlapsAny = ({ region }: pdpb.Region, ranges: ReadonlyArray<Bounds>): boolean =>
  region !== undefined && ranges.some((range) => startsBeforeEnd(region, range) && startsBeforeEnd(range, region))

const roundedLookups = (scheduler: SchedulerServiceShape): RegionLookups => {
  /**
   * Whether the found regions must be rounded. That needs API version dual, because stores of other versions do not
   * recognise rounded regions.
   */
  const mustRound = (found: ReadonlyArray<pdpb.RegionResponse | undefined>) =>
    found.every((one) => one === undefined || isRound(one))
      ? Effect.succeed(false)
      : Effect.map(scheduler.getAllStores({ excludeTombstone: false }), (stores) =>
          stores.some(({ apiVersion }) => apiVersion === "DUAL")
        )
  const one = (lookup: ReturnType<RegionLookups["getRegion"]>) =>
    Effect.flatMap(lookup, (found) => Effect.map(mustRound([found]), (must) => (must ? rounded(found) : found)))

  /**
   * Scans regions and rounds them. If rounding drops some regions, it scans again with a higher limit, because clients
   * take a result with fewer regions than their limit as the end of the range.
   */
  const many = Effect.fnUntraced(function* (
    ranges: ReadonlyArray<Bounds>,
    limit: number,
    scan: (limit: number) => Effect.Effect<ReadonlyArray<pdpb.Region>, SchedulerError>
  ) {
    for (let asked = limit; ; asked *= 2) {
      const found = yield* scan(asked)
      if (asked === limit && !(yield* mustRound(found))) return found
      const kept = found.flatMap((region) => rounded(region) ?? []).filter((region) => overlapsAny(region, ranges))
      if (limit <= 0) return kept
      if (kept.length >= limit || found.length < asked) return kept.slice(0, limit)
    }
  })

  const getPrevRegion = Effect.fnUntraced(function* (key: Uint8Array) {
    let found = yield* scheduler.getPrevRegion(key)
    if (!(yield* mustRound([found]))) return found
    while (found?.region !== undefined && rounded(found) === undefined) {
      found = yield* scheduler.getPrevRegion(found.region.startKey)
    }
    return rounded(found)
  })

  const queryRegion: RegionLookups["queryRegion"] = Effect.fnUntraced(function* (request) {
    const exact = yield* scheduler.queryRegion({ ...request, ids: request.ids.map(exactRegionId) })
    if (!request.ids.some(isRoundedId) && !(yield* mustRound([...exact.regionsById.values()]))) return exact
    const regionsById = new Map<RegionId, pdpb.RegionResponse>()
    const note = (found: pdpb.RegionResponse | undefined, id = found?.region?.id ?? 0): RegionId => {
      if (found !== undefined) regionsById.set(id, found)
      return id
    }
    for (const id of request.ids) note(rounded(exact.regionsById.get(exactRegionId(id))), id)
    const keyIdMap = exact.keyIdMap.map((id) => note(rounded(exact.regionsById.get(id))))
    const prevKeyIdMap = (yield* Effect.forEach(request.prevKeys, getPrevRegion)).map((found) => note(found))
    return { keyIdMap, prevKeyIdMap, regionsById }
  })

  return {
    getRegion: (key) => one(scheduler.getRegion(key)),
    getRegionById: (id) => one(scheduler.getRegionById(exactRegionId(id))),
    getPrevRegion,
    scanRegions: (startKey, endKey, limit) =>
      many([{ startKey, endKey }], limit, (asked) => scheduler.scanRegions(startKey, endKey, asked)),
    batchScanRegions: (ranges, limit, options) =>
      many(ranges, limit, (asked) => scheduler.batchScanRegions(ranges, asked, options)),
    queryRegion
  }
}
