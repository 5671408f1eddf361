/**
 * Checks what a request does with keys against the rights of its client. Every command of storage says what it needs, so unary
 * calls and BatchCommands are checked in the same way.
 */
import type { Command, CommandRequest, ReplyInstead } from "@reefkv/storage"
import {
  type ApiVersion,
  EMPTY,
  exactRegionId,
  fromRegionBound,
  isMemcomparable,
  type KeyRange,
  type metapb,
  physicalMsOf,
  regionError
} from "@reefkv/wire"
import type { Client } from "../../access/Client.ts"
import type { TikvCalls } from "./TikvCalls.ts"

/** How far the scheduler's clock may be ahead of this store's. Later timestamps are not from the scheduler. See `Needs.rollbackTs`. */
const ROLLBACK_AHEAD_MS_MAX = 60_000

/** `why`: the client may not do it. `reply`: this store cannot tell, and the client has to ask another one. */
export type Denial<Response> = { readonly why: string } | { readonly reply: Response }

/** Undefined: the request may run. */
export const denialOf = <Request extends CommandRequest, Response>(
  { parts: { clocks, router, storage } }: TikvCalls,
  client: Client,
  { method, needs, regionError: withRegionError }: Command<Request, Response>,
  request: Request,
  where: "here" | "forwarded" = "here"
): Denial<Response> | undefined => {
  if (client.level !== "any") return undefined
  const { apiVersion } = storage.config
  const { checked, isWholeRegion, keys, ranges, right, rollbackTs, shownRight = "write", showOnly } = needs(request)
  const denied = (why: string | undefined) => (why === undefined ? undefined : { why })
  if (rollbackTs !== undefined && physicalMsOf(rollbackTs) > clocks.nowSeconds() * 1_000 + ROLLBACK_AHEAD_MS_MAX) {
    return denied(client.refusalOfKeys(apiVersion, "write", keys))
  }
  if (right === "any" || right === "admin") return denied(client.refusal(right, method.name))
  const unreadable = checked && client.refusalOfKeys(apiVersion, "read", checked.keys, checked.ranges)
  // It may be a range of which the client sees a part. Its own reads check that part, or are refused.
  if (unreadable !== undefined) checked?.skip()
  if (!isWholeRegion) {
    const why = client.refusalOfKeys(apiVersion, right, keys, ranges)
    // The other store would not leave out the entries of other clients: it sees only this store's certificate.
    if (why === undefined || showOnly === undefined || where === "forwarded") return denied(why)
    const isOwn = client.ownExpiries(apiVersion, shownRight, ranges ?? [])
    if (isOwn === undefined) return { why }
    showOnly(isOwn)
    return undefined
  }
  const regionId = exactRegionId(request.context?.regionId ?? 0)
  const region = router.region(regionId)?.region
  // It may arrive before the request runs, so the request must not run.
  if (region === undefined) return { reply: withRegionError(regionError.regionNotFound(regionId)) }
  // The store that runs the request may have a later version of the region, with a wider range.
  if (where === "forwarded" && region.regionEpoch?.version !== request.context?.regionEpoch?.version) {
    return { reply: withRegionError(regionError.epochNotMatch([])) }
  }
  const range = rangeOf(apiVersion, region)
  const why = client.refusalOfKeys(apiVersion, right, [], [range])
  if (why === undefined || showOnly === undefined || where === "forwarded") return denied(why)
  const isWritable = client.writableIn(apiVersion, range)
  if (isWritable === undefined) return { why }
  showOnly(isWritable)
  return undefined
}

/** For BatchCommands, where each request has a reply of its own. */
export const deniedReply =
  (calls: TikvCalls, client: Client): ReplyInstead =>
  (command, request) => {
    const denial = denialOf(calls, client, command, request)
    if (denial === undefined) return undefined
    return "why" in denial ? command.refused(denial.why) : denial.reply
  }

/** The region's transactional keys, as in requests. A region cannot grow, so they hold for as long as the request runs. */
const rangeOf = (api: ApiVersion, { endKey, startKey }: metapb.Region): KeyRange => ({
  start: requestBound(api, startKey),
  end: requestBound(api, endKey)
})

/**
 * The bound of a range of transactional keys, as in requests. With API V1 a region can be cut at a raw key, which has no such
 * form; the range counts as open then.
 */
export const requestBound = (api: ApiVersion, bound: Uint8Array): Uint8Array =>
  api === "DUAL" || isMemcomparable(bound) ? fromRegionBound(api, "txn", bound) : EMPTY
