/**
 * A plan is a list of steps for one region. An operator is a plan that was started. Its states: running → success (all
 * steps done) | timeout | cancelled (the region changed, a store failed) | replaced (by an urgent plan).
 */

import type { metapb, PeerId, RegionId, StoreId } from "@reefkv/wire"
import type { Influence, OperatorKind } from "../cluster/ClusterView.ts"
import { loadOf } from "../cluster/load.ts"
import { confVerOf, type RegionInfo, regionScoreOf, versionOf } from "../cluster/RegionInfo.ts"
import type { SpaceChange } from "../cluster/spaceFacts.ts"
import type { Hindrance, Wanted } from "../cluster/wanted.ts"
import type { OperatorState } from "../contract/SchedulerService.ts"
import { confVerDelta, isStepDone, type OperatorStep, type ReplicaId } from "./OperatorStep.ts"

/** A plan replaces the region's running operator if its priority is higher. */
export const Priority = { low: 0, normal: 1, high: 2, urgent: 3 } as const
export type Priority = (typeof Priority)[keyof typeof Priority]

export interface OperatorPlan {
  readonly regionId: RegionId
  /** The region's epoch when the plan was made. The plan is rejected if the epoch has changed since. */
  readonly version: number
  readonly confVer: number
  readonly desc: string
  readonly kind: OperatorKind
  readonly priority: Priority
  /** Peer id 0 means a new peer, which gets its id from `withPeerIds` when the operator starts. */
  readonly steps: ReadonlyArray<OperatorStep>
  /** The timeout for a last step that either completes within seconds or never does. */
  readonly lastStepTimeoutMs?: number
}

/** Returns the target region if the plan is a merge. A merge reserves its target as well as its source. */
export const mergeTargetOf = ({ steps }: OperatorPlan): metapb.Region | undefined => {
  const last = steps.at(-1)
  return last?.type === "merge" ? last.target : undefined
}

/**
 * The result of a checker or balancer: a plan, or the reason why there is no plan. `wanted` is set if the change is
 * required, and absent if it is optional or not needed. The cluster status reports a required change that makes no
 * progress (timers/Stalls.ts).
 */
export type Decision = (
  | { readonly _tag: "Plan"; readonly plan: OperatorPlan }
  | ({ readonly _tag: "Nothing"; readonly reason: string } & Partial<Hindrance>)
) & { readonly wanted?: Wanted }

export const nothing = (reason: string): Decision => ({ _tag: "Nothing", reason })

/**
 * Makes the decision for a change that is blocked. `what` says what cannot be done, and is put in front of the
 * hindrance's reason.
 */
export const hindered = (hindrance: Hindrance, what?: string): Decision => ({
  _tag: "Nothing",
  ...hindrance,
  reason: what === undefined ? hindrance.reason : `${what}: ${hindrance.reason}`
})

export const wanting = (wanted: Wanted, decision: Decision): Decision => ({ ...decision, wanted })

export const planFor = (
  region: RegionInfo,
  what: Pick<OperatorPlan, "desc" | "kind" | "priority" | "steps" | "lastStepTimeoutMs">
): Decision => ({
  _tag: "Plan",
  plan: { regionId: region.meta.id, version: versionOf(region.meta), confVer: confVerOf(region.meta), ...what }
})

export interface Operator {
  readonly id: number
  readonly plan: OperatorPlan
  readonly steps: ReadonlyArray<OperatorStep>
  /**
   * The region's conf_ver when the operator started. If conf_ver rises by more than the operator's own steps explain,
   * another conf change has interfered.
   */
  readonly startConfVer: number
  readonly createdMs: number
  readonly createdUnixMs: number
  state: OperatorState
  currentStep: number
  stepStartedMs: number
  /** When a snapshot that the operator waits for last made progress. The operator's timeout counts from then. */
  progressMs?: number
  /** Sum of `confVerDelta` of the steps before `currentStep`. */
  confVerExplained: number
  endedMs: number | undefined
  reason: string
  /** Time since which the region is missing in the region map. */
  goneSinceMs: number | undefined
  /** The last step for which the regions were saved, or are being saved. */
  saving?: { readonly step: number; isDone: boolean } | undefined
  /** The last step that was sent. It is sent again after a pause, not with every heartbeat. */
  sent:
    | {
        readonly step: number
        readonly leaderPeerId: PeerId
        /** The region's epoch in the step that was sent. A leader that has a newer epoch rejects the step. */
        readonly version: number
        readonly confVer: number
        readonly atMs: number
        /** How often the same step was sent before to the same leader with the same epoch. */
        readonly repeats: number
      }
    | undefined
}

const onlyMovesLeader = (steps: ReadonlyArray<OperatorStep>): boolean =>
  steps.every((step) => step.type === "transferLeader")

export const timeoutMsOf = (
  operator: Operator,
  config: { readonly leaderOperatorTimeoutMs: number; readonly regionOperatorTimeoutMs: number }
): number => (onlyMovesLeader(operator.steps) ? config.leaderOperatorTimeoutMs : config.regionOperatorTimeoutMs)

/**
 * Returns the kind as `GetOperator` reports it: the words for what the steps change, followed by `hot-region`,
 * `replica` or `admin` for operators of these kinds.
 */
export const kindText = (operator: Operator): string => {
  const words: Array<string> = []
  if (operator.steps.some((step) => step.type === "transferLeader")) words.push("leader")
  if (operator.steps.some((step) => step.type === "split")) words.push("split")
  if (operator.steps.some((step) => confVerDelta(step) > 0 && step.type !== "merge")) words.push("region")
  if (mergeTargetOf(operator.plan) !== undefined) words.push("merge")
  if (operator.plan.kind === "hot") words.push("hot-region")
  if (operator.plan.kind === "replica" || operator.plan.kind === "admin") words.push(operator.plan.kind)
  return words.join(",")
}

/** Gives an id to each new peer (id 0). All steps for one store get the same id. */
export const withPeerIds = (steps: ReadonlyArray<OperatorStep>, allocId: () => number): ReadonlyArray<OperatorStep> => {
  const given = new Map<StoreId, PeerId>()
  const fill = <R extends ReplicaId>(replica: R): R => {
    if (replica.peerId !== 0) return replica
    const id = given.getOrInsertComputed(replica.storeId, () => allocId())
    return { ...replica, peerId: id }
  }
  return steps.map((step) => {
    switch (step.type) {
      case "addLearner":
      case "promoteLearner":
      case "removePeer":
        return fill(step)
      case "enterJoint":
      case "leaveJoint":
        return { ...step, promote: step.promote.map(fill), demote: step.demote.map(fill) }
      default:
        return step
    }
  })
}

/** Records in `into` the replicas that the operator has created or removed, or will still create or remove. */
export const addSpaceChanges = (operator: Operator, region: RegionInfo, into: Map<StoreId, SpaceChange>): void => {
  const { currentStep, state, steps } = operator
  for (const [at, step] of steps.entries()) {
    if (step.type !== "addLearner" && step.type !== "removePeer") continue
    // For an ended operator, count only the steps that ran. That includes an unfinished `addLearner` step, because its
    // learner may still receive the snapshot.
    if (state !== "running" && (step.type === "addLearner" ? at > currentStep : at >= currentStep)) continue
    const change = into.get(step.storeId) ?? { arrivingBytes: 0, leavingBytes: 0 }
    change[step.type === "addLearner" ? "arrivingBytes" : "leavingBytes"] += region.approximateBytes
    into.set(step.storeId, change)
  }
}

/** Adds the effects of the operator's unfinished steps to `into`. */
export const addInfluence = (operator: Operator, region: RegionInfo, into: Map<StoreId, Influence>): void => {
  const of = (storeId: StoreId): Influence =>
    into.getOrInsertComputed(storeId, () => ({
      leaders: 0,
      regions: 0,
      regionScore: 0,
      arriving: 0,
      leaderLoad: 0,
      writeLoad: 0
    }))
  const score = regionScoreOf(region)
  for (let at = operator.currentStep; at < operator.steps.length; at++) {
    const step = operator.steps[at]!
    if (isStepDone(step, region)) continue
    switch (step.type) {
      case "transferLeader":
        of(step.fromStoreId).leaders -= 1
        of(step.toStoreId).leaders += 1
        of(step.fromStoreId).leaderLoad -= loadOf(region)
        of(step.toStoreId).leaderLoad += loadOf(region)
        break
      case "addLearner": {
        const target = of(step.storeId)
        // Skip a peer that is already a member and waits for its snapshot, because the store's totals already include
        // it.
        if (region.meta.peers.some((peer) => peer.id === step.peerId)) break
        target.regions += 1
        target.regionScore += score
        target.arriving += 1
        target.writeLoad += region.writeLoad
        break
      }
      case "removePeer": {
        const source = of(step.storeId)
        source.regions -= 1
        source.regionScore -= score
        source.writeLoad -= region.writeLoad
        break
      }
      default:
        break
    }
  }
}
