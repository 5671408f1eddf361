/**
 * `PD.QueryRegion`: the region lookups of current client-go versions, with thousands of keys in one message. These
 * clients do not fall back to the unary methods. Each request gets one reply, in order. The lists of ids have the same
 * length as the lists of keys, with 0 for "no region". An error of the scheduler is in `header.error`, after which the
 * client closes the stream.
 */

import { type Binding, bidi, type Call } from "@reefkv/rpc"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { throughGate } from "./ClientGate.ts"
import { checkPdRequest, orderedStream } from "./OrderedStream.ts"
import { errorHeader, okHeader, type PdContext } from "./pdCall.ts"
import { lookupsFor } from "./regionLookups.ts"

/** The most requests that are answered in one batch. */
const QUERY_BATCH_MAX = 16
/** The most ids and keys in one message; client-go sends at most ten thousand. */
const QUERY_ITEMS_MAX = 65_536

export const queryRegionBinding = (pd: PdContext): Binding => {
  const answerOne = (request: pdpb.QueryRegionRequest, call: Call) =>
    lookupsFor(pd.scheduler, call, request.header, [...request.keys, ...request.prevKeys], request.ids)
      .queryRegion(request)
      .pipe(
        Effect.map((found) => {
          assertLength("keys", found.keyIdMap.length, request.keys.length)
          assertLength("prev_keys", found.prevKeyIdMap.length, request.prevKeys.length)
          return pdpb.QueryRegionResponse.create({ header: okHeader(pd), ...found })
        }),
        Effect.catchIf(
          (error) => error.reason !== "unavailable",
          (error) => Effect.succeed(pdpb.QueryRegionResponse.create({ header: errorHeader(pd, error) }))
        )
      )
  return bidi(services.PD.methods.QueryRegion, (sink, flow, call) =>
    orderedStream<pdpb.QueryRegionRequest, pdpb.QueryRegionResponse>(
      pd,
      {
        check: checkPdRequest(pd, (request) => {
          const items = request.ids.length + request.keys.length + request.prevKeys.length
          return items <= QUERY_ITEMS_MAX
            ? undefined
            : `a query of ${items} regions exceeds the limit of ${QUERY_ITEMS_MAX}`
        }),
        batchSize: (waiting) => Math.min(waiting.length, QUERY_BATCH_MAX),
        answer: (batch) =>
          Effect.forEach(batch, (request) => throughGate(pd.gate, request.header, answerOne(request, call)))
      },
      sink,
      flow
    )
  )
}

/** Checks that a response has one region id per key, because a shorter list would crash the client. */
const assertLength = (name: string, actual: number, expected: number): void => {
  if (actual !== expected) throw new Error(`QueryRegion: ${actual} region ids for ${expected} ${name}`)
}
