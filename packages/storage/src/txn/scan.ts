/**
 * KvScan reads `[startKey, endKey)` at a timestamp. With `reverse`, `startKey` is the exclusive upper bound, `endKey`
 * is the inclusive lower bound, and the pairs are in descending order. A reply with fewer pairs than `limit` means that
 * the region has no more, unless the request has a `PageLimit` and the reply has a `PageCut`.
 *
 * With `countLimit`, a ReefKV extension, the scan counts the keys instead of returning them (KeyCount.ts).
 */

import { kvrpcpb, PairsField, releasePairs, services, toRegionBound, withEncodedList } from "@reefkv/wire"
import type { Command, Environment, Plan } from "../command/Command.ts"
import { keyFilterOf, setKeyFilter } from "../command/keyFilter.ts"
import { askedRange } from "../command/Needs.ts"
import { storedEnd } from "../command/roundedBounds.ts"
import { KeyCount } from "../mvcc/KeyCount.ts"
import { orKeyError } from "../mvcc/KeyFailure.ts"
import { ReplyPairs } from "../mvcc/ReplyPairs.ts"
import { readOf } from "../mvcc/read.ts"
import { ScanWalk } from "../mvcc/ScanWalk.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { failedPairs, refusalOfRead } from "./checks.ts"

const { ScanResponse } = kvrpcpb

export const kvScan: Command<kvrpcpb.ScanRequest, kvrpcpb.ScanResponse> = {
  method: services.Tikv.methods.KvScan,
  needs: (request) => ({
    right: "read",
    ranges: [askedRange(request, request.reverse)],
    showOnly: (isShown) => setKeyFilter(request, isShown),
    shownRight: request.showsReadable ? "read" : "write"
  }),
  regionError: (regionError) => ScanResponse.create({ regionError }),
  refused: (abort) => ScanResponse.create(failedPairs(kvrpcpb.KeyError.create({ abort }))),
  plan: (request, env, reservation) => {
    const budget = new ReplyBudget(env.config.replyMaxBytes, reservation)
    const direction = request.reverse ? "reverse" : "forward"
    const page = request.countLimit > 0 ? undefined : request.page
    return planScan(request, env, new ReplyPairs(budget, direction, PairsField.scan, page))
  },
  onSent: releasePairs
}

/** Plans a scan whose walk adds its pairs to `reply`. */
export const planScan = (
  request: kvrpcpb.ScanRequest,
  env: Environment,
  reply: ReplyPairs
): Plan<kvrpcpb.ScanResponse> => {
  const { config } = env
  const { context, countLimit, endKey, keyOnly, limit, reverse, sampleStep, showsReadable, startKey, version } = request
  const refuse = (error: kvrpcpb.KeyError) =>
    ({ type: "answer", reply: ScanResponse.create(failedPairs(error)) }) as const
  // Allow a bound that is one byte longer than the largest key, because a client continues a scan at the last key
  // followed by a zero byte.
  const bounds = [startKey, endKey]
    .filter(({ length }) => length > 0)
    .map((bound) => (bound.length === config.keyMaxBytes + 1 ? bound.subarray(0, -1) : bound))
  const refusal = refusalOfRead(env, context, bounds, version, askedRange(request, reverse))
  if (refusal !== undefined) return refuse(refusal)
  return orKeyError<Plan<kvrpcpb.ScanResponse>>(() => {
    const read = readOf(context, version)
    const [start, end] = (reverse ? [endKey, startKey] : [startKey, endKey]) as [Uint8Array, Uint8Array]
    const count = countLimit > 0 ? new KeyCount(countLimit) : undefined
    return {
      type: "walk",
      readTs: version,
      ranges: [
        {
          start: toRegionBound(config.apiVersion, "txn", start),
          end: reverse ? storedEnd(env, context, end) : toRegionBound(config.apiVersion, "txn", end)
        }
      ],
      reverse,
      walk: (range, { id }) => {
        const { onSummarized } = config
        const options = { keyOnly, limit, reverse, sampleStep, isShown: keyFilterOf(request), count, onSummarized }
        return new ScanWalk(read, range, options, reply, env.summary.forScan(id))
      },
      reply: () =>
        withEncodedList(
          ScanResponse.create({ counted: count?.reply, showsReadable, cut: reply.fill.cut }),
          "pairs",
          reply.list()
        )
    }
  }, refuse)
}
