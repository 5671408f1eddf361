/**
 * Serves `POST /dashboard/api/actions`: the operations that a user can start from the dashboard. They use the same
 * scheduler requests as the command-line tools.
 *
 * A reply claims only what has happened. An action on a region therefore waits for the end of its operator, and
 * reports a success, a failure with its reason, or that the operator is still running.
 */
import type { OperatorRequest, SchedulerError, SchedulerServiceShape } from "@reefkv/scheduler"
import { Clock, Effect, Schema } from "effect"
import type { Action, EventRow } from "../contract/dashboard.ts"
import { type HttpRefusal, refuse } from "../port/HttpRefusal.ts"

/** How long a reply waits for its operator. Copying a large replica takes longer. */
const waitMsMax = 10_000
const pollMs = 100

const Id = Schema.Int.check(Schema.isGreaterThan(0))

export const ActionBody = Schema.Union([
  Schema.Struct({ action: Schema.Literal("split"), regionId: Id }),
  Schema.Struct({ action: Schema.Literal("merge"), regionId: Id, targetId: Id }),
  Schema.Struct({ action: Schema.Literal("transferLeader"), regionId: Id, storeId: Id }),
  Schema.Struct({ action: Schema.Literals(["addPeer", "removePeer"]), regionId: Id, storeId: Id }),
  Schema.Struct({ action: Schema.Literals(["drainStore", "keepStore"]), storeId: Id })
])

/** Returns the operator for an action on a region, and the sentence for its success. */
const operatorOf = (action: Extract<Action, { regionId: number }>): readonly [OperatorRequest, string] => {
  const { regionId } = action
  switch (action.action) {
    case "split":
      return [{ kind: "split-region", regionId, policy: "approximate", keys: [] }, `Region ${regionId} was split.`]
    case "merge":
      return [
        { kind: "merge-region", regionId, targetRegionId: action.targetId },
        `Region ${regionId} was merged into region ${action.targetId}.`
      ]
    case "transferLeader":
      return [
        { kind: "transfer-leader", regionId, toStoreId: action.storeId },
        `Store ${action.storeId} leads region ${regionId}.`
      ]
    case "addPeer":
      return [
        { kind: "add-peer", regionId, storeId: action.storeId },
        `Store ${action.storeId} has a replica of region ${regionId}.`
      ]
    case "removePeer":
      return [
        { kind: "remove-peer", regionId, storeId: action.storeId },
        `The replica of region ${regionId} on store ${action.storeId} was removed.`
      ]
  }
}

const runOperator = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  events: () => ReadonlyArray<EventRow>,
  request: OperatorRequest,
  success: string
): Effect.fn.Return<string, SchedulerError | HttpRefusal> {
  const { regionId } = request
  const lastEventId = events().at(-1)?.id ?? 0
  const { createdUnixMs, operatorId } = yield* scheduler.addOperator(request)
  // The answer to an earlier split can arrive late, so the id alone does not show that an event is new.
  const hasNoSplitKey = (event: EventRow): boolean =>
    event.type === "SplitKeyNotFound" &&
    event.regionId === regionId &&
    event.id > lastEventId &&
    event.atMs >= createdUnixMs
  const deadlineMs = (yield* Clock.currentTimeMillis) + waitMsMax
  while ((yield* Clock.currentTimeMillis) < deadlineMs) {
    yield* Effect.sleep(pollMs)
    const ended = (yield* scheduler.operatorHistory).find((operator) => operator.operatorId === operatorId)
    if (ended?.state === "success") return success
    if (ended !== undefined)
      return yield* refuse(409, `the change of region ${regionId} was not completed: ${ended.reason}`)
    if (request.kind === "split-region" && events().some(hasNoSplitKey)) {
      // The operator would otherwise block every other change of the region until its timeout.
      yield* scheduler.cancelOperator(regionId)
      return yield* refuse(
        409,
        `region ${regionId} was not split, because it has no middle key: it is empty, or one key holds most of its data. To split it at a key of your choice, run \`ctl split KEY\``
      )
    }
  }
  return `The change of region ${regionId} has not finished yet. Scheduling shows its progress.`
})

/** Performs the action, and returns a sentence that describes its state. `events` returns the cluster's known events. */
export const carryOut = (
  scheduler: SchedulerServiceShape,
  events: () => ReadonlyArray<EventRow>,
  action: Action
): Effect.Effect<string, SchedulerError | HttpRefusal> => {
  if ("regionId" in action) return runOperator(scheduler, events, ...operatorOf(action))
  const { storeId } = action
  return action.action === "drainStore"
    ? Effect.as(
        scheduler.removeStore(storeId, { force: false }),
        `All replicas of store ${storeId} move to other stores. Then it is no longer a member.`
      )
    : Effect.as(scheduler.cancelRemoveStore(storeId), `Store ${storeId} stays, and gets replicas again.`)
}
