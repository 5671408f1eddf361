import type { metapb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { SchedulerClientService, SchedulerError } from "../contract/SchedulerClient.ts"

/** The number of regions for which one request asks for ids. The schedulers of all releases accept this many. */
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
