/**
 * Serves `POST /dashboard/api/actions`: the operations that a user can start from the dashboard. They use the same
 * scheduler requests as the command-line tools.
 */
import type { SchedulerError, SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, Schema } from "effect"
import type { Action } from "../contract/dashboard.ts"

const Id = Schema.Int.check(Schema.isGreaterThan(0))

export const ActionBody = Schema.Union([
  Schema.Struct({ action: Schema.Literal("split"), regionId: Id }),
  Schema.Struct({ action: Schema.Literal("merge"), regionId: Id, targetId: Id }),
  Schema.Struct({ action: Schema.Literal("transferLeader"), regionId: Id, storeId: Id }),
  Schema.Struct({ action: Schema.Literals(["addPeer", "removePeer"]), regionId: Id, storeId: Id }),
  Schema.Struct({ action: Schema.Literals(["drainStore", "keepStore"]), storeId: Id })
])

/** Starts the action, and returns a sentence that describes what was started. */
export const carryOut = (scheduler: SchedulerServiceShape, action: Action): Effect.Effect<string, SchedulerError> => {
  const as = <A>(effect: Effect.Effect<A, SchedulerError>, text: string) => Effect.as(effect, text)
  switch (action.action) {
    case "split":
      return as(
        scheduler.addOperator({ kind: "split-region", regionId: action.regionId, policy: "approximate", keys: [] }),
        `The leader of region ${action.regionId} looks for the middle of its keys and splits there.`
      )
    case "merge":
      return as(
        scheduler.addOperator({ kind: "merge-region", regionId: action.regionId, targetRegionId: action.targetId }),
        `Region ${action.regionId} merges into region ${action.targetId}.`
      )
    case "transferLeader":
      return as(
        scheduler.addOperator({ kind: "transfer-leader", regionId: action.regionId, toStoreId: action.storeId }),
        `Region ${action.regionId} transfers its leadership to store ${action.storeId}.`
      )
    case "addPeer":
      return as(
        scheduler.addOperator({ kind: "add-peer", regionId: action.regionId, storeId: action.storeId }),
        `Store ${action.storeId} gets a replica of region ${action.regionId}.`
      )
    case "removePeer":
      return as(
        scheduler.addOperator({ kind: "remove-peer", regionId: action.regionId, storeId: action.storeId }),
        `The replica of region ${action.regionId} on store ${action.storeId} is being removed.`
      )
    case "drainStore":
      return as(
        scheduler.removeStore(action.storeId, { force: false }),
        `All replicas of store ${action.storeId} move to other stores. Then it is no longer a member.`
      )
    case "keepStore":
      return as(scheduler.cancelRemoveStore(action.storeId), `Store ${action.storeId} stays, and gets replicas again.`)
  }
}
