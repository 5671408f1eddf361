/**
 * RawScan and RawBatchScan read `[startKey, endKey)` within one region. With `reverse`, `startKey` is the exclusive
 * upper bound, `endKey` is the inclusive lower bound, and the pairs are in descending order.
 *
 * A reply with fewer than `limit` pairs means that the region has no more pairs in the range. So a scan that would
 * exceed one of the store's limits is refused rather than truncated. Only a RawScan with a `PageLimit` can end earlier,
 * and its reply then has a `PageCut`.
 */

import type { Reservation } from "@reefkv/wire"
import { type kvrpcpb, PairsField, PairWriter, releasePairs, services, withEncodedList } from "@reefkv/wire"
import type { Command, Environment, Plan } from "../command/Command.ts"
import { askedRange } from "../command/Needs.ts"
import { PageFill } from "../region/PageFill.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { acceptRequest, refusedPair } from "./checks.ts"
import { storedRanges } from "./storedRange.ts"
import { PairWalk } from "./walks.ts"

const planScan = (
  env: Environment,
  request: Pick<kvrpcpb.RawScanRequest, "context" | "cf" | "keyOnly" | "reverse">,
  asked: ReadonlyArray<kvrpcpb.KeyRange>,
  limit: number,
  reservation: Reservation | undefined,
  page?: kvrpcpb.PageLimit
): Plan<kvrpcpb.RawScanResponse> => {
  const { config } = env
  const { context, keyOnly, reverse } = request
  const ranges = storedRanges(config, context, asked, reverse)
  const cf = acceptRequest(config, request, "refused" in ranges ? ranges.refused : undefined)
  if (typeof cf !== "string") return { type: "answer", reply: refused(cf.refused) }
  if ("refused" in ranges) return { type: "answer", reply: refused(ranges.refused) }
  const kvs = new PairWriter(PairsField.scan)
  const budget = new ReplyBudget(config.replyMaxBytes, reservation)
  const fill = new PageFill(page)
  const nowSeconds = env.nowSeconds()
  return {
    type: "walk",
    ranges,
    reverse,
    walk: (range) => new PairWalk(config, nowSeconds, cf, range, { reverse, keyOnly, limit }, budget, kvs, fill),
    reply: () => withEncodedList({ regionError: undefined, kvs: [], cut: fill.cut }, "kvs", kvs.list())
  }
}

const refused = (why: string): kvrpcpb.RawScanResponse => ({
  regionError: undefined,
  kvs: [refusedPair({ refused: why })],
  cut: undefined
})

export const rawScan: Command<kvrpcpb.RawScanRequest, kvrpcpb.RawScanResponse> = {
  method: services.Tikv.methods.RawScan,
  needs: (request) => ({ right: "read", ranges: [askedRange(request, request.reverse)] }),
  regionError: (regionError) => ({ regionError, kvs: [], cut: undefined }),
  refused,
  plan: (request, env, reservation) => planScan(env, request, [request], request.limit, reservation, request.page),
  onSent: releasePairs
}

/**
 * RawBatchScan scans each range as RawScan does, and returns at most `eachLimit` pairs from each. All ranges must begin
 * in the request's region.
 */
export const rawBatchScan: Command<kvrpcpb.RawBatchScanRequest, kvrpcpb.RawBatchScanResponse> = {
  method: services.Tikv.methods.RawBatchScan,
  needs: ({ ranges, reverse }) => ({ right: "read", ranges: ranges.map((range) => askedRange(range, reverse)) }),
  regionError: (regionError) => ({ regionError, kvs: [] }),
  refused,
  plan: (request, env, reservation) => planScan(env, request, request.ranges, request.eachLimit, reservation)
}
