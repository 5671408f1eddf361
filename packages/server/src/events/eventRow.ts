/** An event as listeners get it, in JSON: what it concerns, and one line for people. */
import type { TransactionStep } from "@reefkv/storage"
import { requestKeyText } from "@reefkv/wire"
import type { EventRow } from "../contract/dashboard.ts"
import type { Recorded } from "./EventRing.ts"
import { type EventLine, schedulerEventLine, storeEventLine, transactionStepLine } from "./eventLine.ts"
import { changeOf } from "./firstReport.ts"
import type { ProcessEvent } from "./ProcessEvent.ts"

/** `SplitRefused` has two meanings: a store's has a store id. */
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

/** The regions that come out of a split, the new ones first known by their ids; or the source and the target of a merge. */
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
  return {
    id,
    atMs,
    type: event.type,
    ...lineOf(event),
    regionId: "regionId" in event ? event.regionId : 0,
    storeId: "storeId" in event ? event.storeId : 0,
    ...(change === undefined ? {} : { change }),
    ...(event.type === "LeaderElected" ? { term: event.term } : {}),
    ...(regionIds === undefined ? {} : { regionIds }),
    ...(operator && { operator }),
    ...(event.type === "TransactionStep" ? { transaction: transactionOf(event) } : {})
  }
}
