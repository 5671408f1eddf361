import type { metapb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { SchedulerClientService, SchedulerError } from "../contract/SchedulerClient.ts"

/** The schedulers of all releases give the ids for this many regions in one request. */
const regionsPerRequestMax = 1_000

/** Requests the ids for `count` new regions. If a request fails, the ids of the earlier ones stay unused. */
export const askSplitIds = Effect.fnUntraced(function* (
  scheduler: SchedulerClientService,
  region: metapb.Region,
  count: number
): Effect.fn.Return<ReadonlyArray<pdpb.SplitID>, SchedulerError> {
  const ids: Array<pdpb.SplitID> = []
  for (let left = count; left > 0; left -= regionsPerRequestMax) {
    ids.push(...(yield* scheduler.askBatchSplit(region, Math.min(left, regionsPerRequestMax))))
  }
  return ids
})
