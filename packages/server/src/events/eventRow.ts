/** Converts an event to the JSON that listeners receive: the ids that the event concerns, and one readable line. */
import type { TransactionStep } from "@reefkv/storage"
import { requestKeyText } from "@reefkv/wire"
import type { EventRow } from "../contract/dashboard.ts"
import type { Recorded } from "./EventRing.ts"
import { type EventLine, schedulerEventLine, storeEventLine, transactionStepLine } from "./eventLine.ts"
import { changeOf } from "./firstReport.ts"
import { type ProcessEvent, topicOf } from "./ProcessEvent.ts"

/**
 * Formats an event of any source. Both stores and the scheduler emit `SplitRefused`; only a store's event has a
 * `storeId`.
 */
const lineOf = (event: ProcessEvent): EventLine => {
  switch (event.type) {
    case "TransactionStep":
      return transactionStepLine(event)
    case "ClusterBootstrapped":
    case "StoreJoined":
    case "StoreStateChanged":
    case "StoreLivenessChanged":
    case "StoreFaultChanged":
    case "RegionChanged":
    case "RegionHeartbeatRefused":
    case "SplitIdsGiven":
    case "SplitReported":
    case "OperatorStarted":
    case "OperatorStepSent":
    case "OperatorStepDone":
    case "OperatorEnded":
    case "SchedulingStarted":
      return schedulerEventLine(event)
    case "SplitRefused":
      return "storeId" in event ? storeEventLine(event) : schedulerEventLine(event)
    default:
      return storeEventLine(event)
  }
}

/** Returns the ids of the regions that result from a split, or of the source and the target of a merge. */
const regionsOf = (event: ProcessEvent): ReadonlyArray<number> | undefined => {
  switch (event.type) {
    case "SplitApplied":
      return event.regions.map(({ id }) => id)
    case "SplitReported":
      return event.regionIds
    case "SplitProposed":
    case "SplitIdsGiven":
      return [event.regionId, ...event.newRegionIds]
    case "MergeRefused":
    case "MergePrepared":
    case "MergeFrozen":
    case "MergeRolledBack":
      return [event.regionId, event.targetId]
    case "MergeCommitted":
      return [event.source.id, event.regionId]
    case "MergeAborted":
      return [event.sourceId, event.regionId]
    default:
      return undefined
  }
}

const transactionOf = (event: TransactionStep): NonNullable<EventRow["transaction"]> => ({
  startTs: String(event.startTs),
  step: event.step,
  keys: event.keys.map(requestKeyText),
  primary: requestKeyText(event.primary),
  elapsedMs: Math.round(event.elapsedMs * 100) / 100,
  error: event.error,
  ...(event.isOnePhase ? { isOnePhase: true } : {})
})

const operatorOf = (event: ProcessEvent): EventRow["operator"] => {
  if (event.type === "OperatorEnded") return { name: event.desc, isSuccess: event.outcome === "success" }
  if (event.type !== "OperatorStarted") return undefined
  const { desc, plan, steps } = event
  const merge = plan.find((step) => step.type === "merge")
  const movesLeader = plan.some(({ type }) => type === "transferLeader")
  return { name: desc, steps, movesLeader, ...(merge && { targetId: merge.target.id }) }
}

export const eventRow = ({ atMs, event, id }: Recorded<ProcessEvent>): EventRow => {
  const regionIds = regionsOf(event)
  const change = changeOf(event)
  const operator = operatorOf(event)
  const topic = topicOf(event)
  return {
    id,
    atMs,
    type: event.type,
    ...lineOf(event),
    ...(topic && { topic }),
    regionId: "regionId" in event ? event.regionId : 0,
    storeId: "storeId" in event ? event.storeId : 0,
    ...(change === undefined ? {} : { change }),
    ...(event.type === "LeaderElected" ? { term: event.term } : {}),
    ...(regionIds === undefined ? {} : { regionIds }),
    ...(operator && { operator }),
    ...(event.type === "TransactionStep" ? { transaction: transactionOf(event) } : {})
  }
}
