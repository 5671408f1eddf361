/**
 * The running operators, at most one per region. `add` starts an operator. On each accepted heartbeat of its region,
 * the controller checks whether the current step is done, and sends the next step. A timer ends operators that time out
 * or whose region is missing, and resends steps that had no effect. Ended operators stay in a bounded history.
 *
 * A merge is registered as the operator of its source region, and also reserves its target region.
 */
import type { metapb, pdpb, RegionId, StoreId } from "@reefkv/wire"
import { doubledMs } from "@reefkv/wire"
import type { Influence, OperatorKind, RunningOperators } from "../cluster/ClusterView.ts"
import { catchUpOf, describeCatchUp } from "../cluster/catchUps.ts"
import { confVerOf, covers, type RegionInfo, versionOf } from "../cluster/RegionInfo.ts"
import type { SpaceChange } from "../cluster/spaceFacts.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { SchedulerEventSink } from "../contract/SchedulerEvent.ts"
import type { OperatorState, OperatorStatus } from "../contract/SchedulerService.ts"
import {
  addInfluence,
  addSpaceChanges,
  kindText,
  mergeTargetOf,
  type Operator,
  type OperatorPlan,
  timeoutMsOf,
  withPeerIds
} from "./Operator.ts"
import {
  checkStep,
  confVerDelta,
  describeStep,
  hasTakenEffect,
  isStepDone,
  promotes,
  stepResponse,
  storesNeeded
} from "./OperatorStep.ts"

export type Added =
  { readonly _tag: "Started"; readonly operator: Operator } | { readonly _tag: "Refused"; readonly reason: string }

/**
 * An operator ends if its region is missing for longer than this. After a split the parent can be missing for a moment: the
 * child's heartbeat removes it from the region map, until the parent reports its smaller range.
 */
const goneGraceMs = 2_000

/** A snapshot is slow if it still makes progress this long after its step began. */
const slowSnapshotMs = 60_000

export interface OperatorControllerOptions {
  readonly config: () => SchedulerConfig
  readonly events: SchedulerEventSink
  readonly region: (id: RegionId) => RegionInfo | undefined
  /** An id for a new peer, or undefined if none is reserved now. */
  readonly allocId: () => number | undefined
  readonly nowMs: () => number
  readonly nowUnixMs: () => number
  /** Why the store must not receive a leader or a replica, or become a voter; undefined if it may. */
  readonly whyNotStore: (storeId: StoreId, gets: "leader" | "replica") => string | undefined
  /** Sends a step to the store that leads the region. */
  readonly send: (storeId: StoreId, response: pdpb.RegionHeartbeatResponse) => void
  /** Makes the known regions durable, and then calls `onEnd`. Without this function, no step waits for the disk. */
  readonly saveRegions?: (onEnd: (isSaved: boolean) => void) => void
  readonly onEnded?: (operator: Operator) => void
}

export class OperatorController implements RunningOperators {
  private readonly running = new Map<RegionId, Operator>()
  /** The running merges, by the id of their target region. */
  private readonly reserved = new Map<RegionId, Operator>()
  private ended: Array<Operator> = []
  private nextId = 1

  private readonly options: OperatorControllerOptions

  constructor(options: OperatorControllerOptions) {
    this.options = options
  }

  get size(): number {
    return this.running.size
  }
  all(): Iterable<Operator> {
    return this.running.values()
  }
  has(regionId: RegionId): boolean {
    return this.of(regionId) !== undefined
  }
  descOf(regionId: RegionId): string | undefined {
    return this.of(regionId)?.plan.desc
  }
  /** The operator that runs for the region, or the merge that has reserved it. */
  of(regionId: RegionId): Operator | undefined {
    return this.running.get(regionId) ?? this.reserved.get(regionId)
  }
  endedMs(regionId: RegionId, kind: OperatorKind, state?: OperatorState): number | undefined {
    const fits = (operator: Operator): boolean =>
      operator.plan.regionId === regionId && operator.plan.kind === kind && operator.state === (state ?? operator.state)
    return this.ended.findLast(fits)?.endedMs
  }
  /**
   * Counts the running operators of one kind. Operators that wait for slow snapshots to the same store count as one, so
   * that a single slow link cannot use up the kind's concurrency limit.
   */
  count(kind: OperatorKind): number {
    let count = 0
    const slowStores = new Set<StoreId>()
    for (const { currentStep, plan, progressMs, stepStartedMs, steps } of this.running.values()) {
      if (plan.kind !== kind) continue
      const step = steps[currentStep]
      const isSlow = progressMs !== undefined && progressMs - stepStartedMs >= slowSnapshotMs
      if (isSlow && step?.type === "addLearner") slowStores.add(step.storeId)
      else count++
    }
    return count + slowStores.size
  }
  influences(): ReadonlyMap<StoreId, Influence> {
    const byStore = new Map<StoreId, Influence>()
    for (const operator of this.running.values()) {
      const region = this.options.region(operator.plan.regionId)
      if (region !== undefined) addInfluence(operator, region, byStore)
    }
    return byStore
  }

  spaceChanges(sinceMs: number): ReadonlyMap<StoreId, SpaceChange> {
    const byStore = new Map<StoreId, SpaceChange>()
    const recent = this.ended.slice(this.ended.findLastIndex(({ endedMs = 0 }) => endedMs < sinceMs) + 1)
    for (const operator of [...recent, ...this.running.values()]) {
      const region = this.options.region(operator.plan.regionId)
      if (region !== undefined) addSpaceChanges(operator, region, byStore)
    }
    return byStore
  }

  /**
   * Starts the plan and sends its first step. Rejected if the region's epoch changed, or its running operator has at
   * least the same priority.
   */
  add(plan: OperatorPlan): Added {
    const region = this.options.region(plan.regionId)
    if (region === undefined) return refused(`region ${plan.regionId} is not known`)
    if (versionOf(region.meta) !== plan.version || confVerOf(region.meta) !== plan.confVer) {
      return refused(
        `region ${plan.regionId} is at version ${versionOf(region.meta)}, conf_ver ${confVerOf(region.meta)}; the plan was made for ${plan.version}, ${plan.confVer}`
      )
    }
    if (plan.steps.length === 0) return refused("the plan has no steps")
    const present = this.of(plan.regionId)
    if (present !== undefined && present.plan.priority >= plan.priority) {
      return refused(`region ${plan.regionId} is busy with ${present.plan.desc}`)
    }
    const target = mergeTargetOf(plan)
    const unfit =
      target &&
      (this.has(target.id) ? `region ${target.id} is busy with ${this.descOf(target.id)}` : this.whyNotTarget(target))
    if (unfit !== undefined) return refused(unfit)
    const limit = this.limitOf(plan.kind)
    if (limit !== undefined && this.count(plan.kind) >= limit) {
      return refused(`${limit} operators of kind ${plan.kind} are running, which is the limit`)
    }
    let outOfIds = false
    const steps = withPeerIds(plan.steps, () => {
      const id = this.options.allocId()
      if (id === undefined) outOfIds = true
      return id ?? 0
    })
    if (outOfIds) return refused("no peer ids are reserved at the moment")

    if (present !== undefined) this.end(present, "replaced", `by ${plan.desc}`)
    const nowMs = this.options.nowMs()
    const operator: Operator = {
      id: this.nextId++,
      plan,
      steps,
      startConfVer: confVerOf(region.meta),
      createdMs: nowMs,
      createdUnixMs: this.options.nowUnixMs(),
      state: "running",
      currentStep: 0,
      stepStartedMs: nowMs,
      confVerExplained: 0,
      endedMs: undefined,
      reason: "",
      sent: undefined,
      goneSinceMs: undefined
    }
    this.running.set(plan.regionId, operator)
    if (target !== undefined) this.reserved.set(target.id, operator)
    this.emit(operator, (of) => ({ type: "OperatorStarted", ...of, steps: steps.map(describeStep), plan: steps }))
    this.advance(operator, region)
    return { _tag: "Started", operator }
  }

  private limitOf(kind: OperatorKind): number | undefined {
    const config = this.options.config()
    switch (kind) {
      case "leader":
        return config.leaderScheduleLimit
      case "region":
        return config.regionScheduleLimit
      case "replica":
        return config.replicaScheduleLimit
      case "merge":
        return config.mergeScheduleLimit
      case "hot":
        return config.hotRegionScheduleLimit
      case "admin":
        return undefined
    }
  }

  /** Called after an accepted heartbeat of the region. */
  onRegion(region: RegionInfo): void {
    const operator = this.running.get(region.meta.id)
    if (operator !== undefined) this.advance(operator, region)
    const merge = this.reserved.get(region.meta.id)
    const step = merge?.steps.at(-1)
    if (merge === undefined || step?.type !== "merge") return
    if (merge.currentStep === merge.steps.length - 1 && covers(region.meta, step.source)) {
      const elapsedMs = this.options.nowMs() - merge.stepStartedMs
      merge.currentStep += 1
      this.emit(merge, (of) => ({ type: "OperatorStepDone", ...of, step: describeStep(step), elapsedMs }))
      this.end(merge, "success", "")
      return
    }
    const changed = this.whyNotTarget(step.target)
    if (changed !== undefined) this.end(merge, "cancelled", changed)
  }

  /**
   * Returns why the merge's target no longer matches the plan, or undefined if it does. The stores merge only if the
   * target still has the planned epoch.
   */
  private whyNotTarget(planned: metapb.Region): string | undefined {
    const now = this.options.region(planned.id)?.meta
    if (now === undefined) return `region ${planned.id} is not known`
    const isSame = versionOf(now) === versionOf(planned) && confVerOf(now) === confVerOf(planned)
    return isSame ? undefined : `region ${planned.id} has changed meanwhile, or has refused the merge`
  }

  /** Skips the steps that are done. Then ends the operator, or sends the next step. */
  private advance(operator: Operator, region: RegionInfo): void {
    const nowMs = this.options.nowMs()
    let explained: number
    for (;;) {
      const step = operator.steps[operator.currentStep]
      if (step === undefined) {
        this.end(operator, "success", "")
        return
      }
      if (!isStepDone(step, region)) {
        explained = operator.confVerExplained + (hasTakenEffect(step, region) ? confVerDelta(step) : 0)
        break
      }
      operator.confVerExplained += confVerDelta(step)
      operator.currentStep += 1
      const elapsedMs = nowMs - operator.stepStartedMs
      operator.stepStartedMs = nowMs
      this.emit(operator, (of) => ({ type: "OperatorStepDone", ...of, step: describeStep(step), elapsedMs }))
    }
    const progressMs = awaitedCatchUp(operator, region)?.progressMs
    if (progressMs !== undefined) operator.progressMs = Math.max(progressMs, operator.progressMs ?? operator.createdMs)
    const moved = confVerOf(region.meta) - operator.startConfVer
    if (moved > explained) {
      this.end(operator, "cancelled", `conf_ver rose by ${moved}, its own steps explain ${explained}`)
      return
    }
    this.sendStep(operator, region, nowMs)
  }

  private sendStep(operator: Operator, region: RegionInfo, nowMs: number): void {
    const step = operator.steps[operator.currentStep]
    if (step === undefined || region.leader === undefined) return
    // If a needed store has failed, end the operator: otherwise it would block the region's repair until its timeout.
    const gets = step.type === "transferLeader" ? "leader" : "replica"
    const refusal =
      storesNeeded(step)
        .map((storeId) => this.options.whyNotStore(storeId, gets))
        .find((reason) => reason !== undefined) ?? checkStep(step, region)
    if (refusal !== undefined) {
      this.end(operator, "cancelled", refusal)
      return
    }
    // The learner waits for its snapshot, or the frozen source for its target: there is nothing to send.
    if (hasTakenEffect(step, region)) return
    if (promotes(step) && this.waitsForSave(operator)) return
    const { sent } = operator
    const same =
      sent !== undefined &&
      sent.step === operator.currentStep &&
      sent.leaderPeerId === region.leader.id &&
      sent.version === versionOf(region.meta) &&
      sent.confVer === confVerOf(region.meta)
    const { operatorResendMs } = this.options.config()
    if (same && nowMs - sent.atMs < doubledMs(operatorResendMs / 8, sent.repeats, operatorResendMs)) return
    operator.sent = {
      step: operator.currentStep,
      leaderPeerId: region.leader.id,
      version: versionOf(region.meta),
      confVer: confVerOf(region.meta),
      atMs: nowMs,
      repeats: same ? sent.repeats + 1 : 0
    }
    const response = stepResponse(step, region)
    if (response === undefined) return
    const toStoreId = region.leader.storeId
    this.emit(operator, (of) => ({ type: "OperatorStepSent", ...of, step: describeStep(step), toStoreId }))
    this.options.send(toStoreId, response)
  }

  /**
   * Saves the regions once for the current step, and then sends the step. A learner must be on disk before it becomes a
   * voter, or a restarted scheduler could take its store for empty (stores/burial.ts). `tick` retries a failed save.
   */
  private waitsForSave(operator: Operator): boolean {
    const { saveRegions } = this.options
    if (saveRegions === undefined) return false
    if (operator.saving?.step === operator.currentStep) return !operator.saving.isDone
    const saving = { step: operator.currentStep, isDone: false }
    operator.saving = saving
    saveRegions((isSaved) => {
      if (operator.state !== "running" || operator.saving !== saving) return
      saving.isDone = isSaved
      const region = this.options.region(operator.plan.regionId)
      if (!isSaved) operator.saving = undefined
      else if (region !== undefined) this.sendStep(operator, region, this.options.nowMs())
    })
    return true
  }

  /**
   * Ends operators that have timed out or lost their region, and resends steps. This runs on a timer, because a failed
   * leader sends no heartbeat that could end its region's operator.
   */
  tick(): void {
    const nowMs = this.options.nowMs()
    const config = this.options.config()
    for (const operator of [...this.running.values()]) {
      const region = this.options.region(operator.plan.regionId)
      if (region === undefined) {
        operator.goneSinceMs ??= nowMs
        if (nowMs - operator.goneSinceMs >= goneGraceMs) this.end(operator, "cancelled", "its region is gone")
        continue
      }
      operator.goneSinceMs = undefined
      const { lastStepTimeoutMs = Number.POSITIVE_INFINITY } = operator.plan
      const isAtLast = operator.currentStep === operator.steps.length - 1
      if (nowMs - (operator.progressMs ?? operator.createdMs) >= timeoutMsOf(operator, config)) {
        const catchUp = awaitedCatchUp(operator, region)
        const why =
          catchUp === undefined ? "" : `: peer ${catchUp.peerId} makes no progress; ${describeCatchUp(catchUp)}`
        this.end(operator, "timeout", `at step ${operator.currentStep + 1} of ${operator.steps.length}${why}`)
      } else if (isAtLast && nowMs - operator.stepStartedMs >= lastStepTimeoutMs) {
        this.end(operator, "timeout", "the leader has not carried out the last step")
      } else this.sendStep(operator, region, nowMs)
    }
    this.ended = this.ended.filter((operator) => nowMs - (operator.endedMs ?? nowMs) < config.operatorHistoryMs)
  }

  /**
   * Called when the store has opened a new stream. Sends the current steps of the regions that it leads again, because
   * the steps in its old stream are lost.
   */
  onListening(storeId: StoreId): void {
    const nowMs = this.options.nowMs()
    for (const operator of [...this.running.values()]) {
      const region = this.options.region(operator.plan.regionId)
      if (region?.leader?.storeId !== storeId) continue
      operator.sent = undefined
      this.sendStep(operator, region, nowMs)
    }
  }

  cancel(regionId: RegionId, reason: string): boolean {
    const operator = this.of(regionId)
    if (operator === undefined) return false
    this.end(operator, "cancelled", reason)
    return true
  }

  /** Returns the region's running operator, or else its last operator in the history. */
  status(regionId: RegionId): OperatorStatus | undefined {
    const operator = this.of(regionId) ?? this.ended.findLast((candidate) => candidate.plan.regionId === regionId)
    return operator === undefined ? undefined : this.describe(operator)
  }
  list(): ReadonlyArray<OperatorStatus> {
    return [...this.running.values()].map((operator) => this.describe(operator))
  }
  /** Returns the ended operators, oldest first. */
  history(): ReadonlyArray<OperatorStatus> {
    return this.ended.map((operator) => this.describe(operator))
  }

  describe(operator: Operator): OperatorStatus {
    return {
      operatorId: operator.id,
      regionId: operator.plan.regionId,
      desc: operator.plan.desc,
      kind: kindText(operator),
      state: operator.state,
      steps: operator.steps.map(describeStep),
      currentStep: operator.currentStep,
      reason: operator.reason,
      createdUnixMs: operator.createdUnixMs,
      elapsedMs: (operator.endedMs ?? this.options.nowMs()) - operator.createdMs
    }
  }

  private end(operator: Operator, state: Exclude<OperatorState, "running">, reason: string): void {
    if (operator.state !== "running") {
      throw new Error(
        `operator ${operator.id} of region ${operator.plan.regionId} ended twice: ${operator.state}, ${state}`
      )
    }
    operator.state = state
    operator.reason = reason
    operator.endedMs = this.options.nowMs()
    this.running.delete(operator.plan.regionId)
    const target = mergeTargetOf(operator.plan)
    if (target !== undefined) this.reserved.delete(target.id)
    this.ended.push(operator)
    const excess = this.ended.length - this.options.config().operatorHistoryMax
    if (excess > 0) this.ended.splice(0, excess)
    const elapsedMs = operator.endedMs - operator.createdMs
    this.options.onEnded?.(operator)
    this.emit(operator, (of) => ({ type: "OperatorEnded", ...of, outcome: state, reason, elapsedMs }))
  }

  private emit(
    operator: Operator,
    make: (of: { regionId: RegionId; operatorId: number; desc: string }) => Parameters<SchedulerEventSink["emit"]>[0]
  ): void {
    const { events } = this.options
    if (!events.listening()) return
    events.emit(make({ regionId: operator.plan.regionId, operatorId: operator.id, desc: operator.plan.desc }))
  }
}

/** The leader's report about the learner for which the operator waits. */
const awaitedCatchUp = ({ currentStep, steps }: Operator, region: RegionInfo) => {
  const step = steps[currentStep]
  return step?.type === "addLearner" ? catchUpOf(region, step.peerId) : undefined
}

const refused = (reason: string): Added => ({ _tag: "Refused", reason })
