/**
 * `PD.Tso`: allocates timestamps. Every transaction needs them.
 *
 * All requests that wait on a stream are answered from one allocation, which is divided in the order of the requests. A
 * reply contains the largest timestamp of its part, and the client counts down from it. The reply must repeat the
 * request's count, or the client closes the stream. Timestamps must never decrease, or the Go client aborts its
 * process. Source: pd `client/clients/tso`.
 */

import { type Binding, bidi } from "@reefkv/rpc"
import type { SchedulerError, Timestamp } from "@reefkv/scheduler"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { checkPdRequest, orderedStream } from "./OrderedStream.ts"
import { okHeader, type PdContext } from "./pdCall.ts"

/** The most timestamps of one request, and of one allocation. Source: pd `client` maxMergeTSORequests. */
const TSO_COUNT_MAX = 10_000

/** New clients send an empty name for the global allocator, old ones `global`. */
const isGlobal = (dcLocation: string): boolean => dcLocation === "" || dcLocation === "global"

const whyNotRequest = (request: pdpb.TsoRequest): string | undefined => {
  if (!isGlobal(request.dcLocation)) {
    return `unknown dc-location ${JSON.stringify(request.dcLocation)}; this cluster has only the global allocator`
  }
  return request.count >= 1 && request.count <= TSO_COUNT_MAX
    ? undefined
    : `tso count must be between 1 and ${TSO_COUNT_MAX}, got ${request.count}`
}

const batchSize = (waiting: ReadonlyArray<pdpb.TsoRequest>): number => {
  let total = 0
  let size = 0
  for (const request of waiting) {
    total += request.count
    if (total > TSO_COUNT_MAX && size > 0) break
    size++
  }
  return size
}

/** Allocates `total` timestamps for a batch of `requests` requests. The allocation is usually synchronous. */
const allocate = (pd: PdContext, total: number, requests: number): Effect.Effect<Timestamp, SchedulerError> => {
  const { counts, scheduler } = pd
  const timestamp = scheduler.tsoUnsafe(total)
  if (timestamp !== undefined) {
    counts.tso.observe(0, requests)
    return Effect.succeed(timestamp)
  }
  const startedMs = counts.monotonicMs()
  return Effect.tap(scheduler.tso(total), () =>
    Effect.sync(() => counts.tso.observe(counts.monotonicMs() - startedMs, requests))
  )
}

export const tsoBinding = (pd: PdContext): Binding =>
  bidi(services.PD.methods.Tso, (sink, flow) =>
    orderedStream<pdpb.TsoRequest, pdpb.TsoResponse>(
      pd,
      {
        check: checkPdRequest(pd, whyNotRequest),
        batchSize,
        answer: (batch) => {
          const total = batch.reduce((sum, request) => sum + request.count, 0)
          const { askQuorum } = pd.scheduler
          const take = () => allocate(pd, total, batch.length)
          const needsQuorum = askQuorum !== undefined && batch.some((request) => request.needsQuorum)
          return Effect.mapEager(needsQuorum ? Effect.flatMap(askQuorum, take) : take(), ({ physical, logical }) => {
            const leadMs = pd.scheduler.leadMs?.() ?? 0
            let last = logical - total
            return batch.map((request) => {
              last += request.count
              return pdpb.TsoResponse.create({
                header: okHeader(pd),
                count: request.count,
                leadMs,
                timestamp: { physical, logical: last, suffixBits: 0 }
              })
            })
          })
        }
      },
      sink,
      flow
    )
  )
