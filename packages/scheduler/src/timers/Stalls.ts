/**
 * Finds the required changes that make no progress. The checkers decide which changes are required and why they wait;
 * this file only measures for how long.
 *
 * A change that is blocked, or whose step has no effect, counts as stalled after `blockedMsMax`. A change that waits
 * for a snapshot, or for its turn to start, counts as stalled after `regionOperatorTimeoutMs` without progress. A
 * change is judged only when the patrol checks its region, so an outdated observation never turns into a stall.
 *
 * There is at most one entry per region, and a few per store. Nothing is persisted, so a new scheduler measures all
 * times from its start.
 */
import type { RegionId, StoreId } from "@reefkv/wire"
import { checkCatchUp, snapshotHindrance } from "../checkers/catchUp.ts"
import type { ClusterView } from "../cluster/ClusterView.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { Hindrance, Obstacle, Stall, Wanted } from "../cluster/wanted.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { Decision, Operator } from "../operators/Operator.ts"
import { describeStep, hasTakenEffect, storesNeeded } from "../operators/OperatorStep.ts"

const blockedMsMax = 60_000
const blockedLimitMs = (config: SchedulerConfig): number => Math.min(blockedMsMax, config.regionOperatorTimeoutMs)

/** The obstacles that can last for minutes in a healthy cluster, and therefore get the longer timeout. */
const slowObstacles: ReadonlyArray<Obstacle> = ["queue", "snapshot", "stale-peers"]

class Wait {
  wanted: Wanted
  hindrance: Hindrance = { reason: "", obstacles: [] }
  /** How the last operator for this change ended, if it failed. */
  failure: string | undefined
  /** The work that was left at the last check, for a change of a whole store. */
  left = Number.POSITIVE_INFINITY
  /** If the last check found the change stalled, the time of its last progress. Otherwise undefined. */
  stalledSinceMs: number | undefined
  private progressMs: number
  private blockedSinceMs: number | undefined

  constructor(wanted: Wanted, nowMs: number) {
    this.wanted = wanted
    this.progressMs = nowMs
  }

  /**
   * Records a check of the change, and decides whether it is stalled. `progressMs` is the time of the last progress
   * that this check has seen, if any.
   */
  look({ config, nowMs }: ClusterView, hindrance: Hindrance, progressMs = hindrance.progressMs): void {
    this.hindrance = hindrance
    this.progressMs = Math.max(this.progressMs, progressMs ?? this.progressMs)
    const isSlow = hindrance.obstacles.some((one) => slowObstacles.includes(one))
    this.blockedSinceMs = isSlow ? undefined : Math.max(this.progressMs, this.blockedSinceMs ?? nowMs)
    const isStalled =
      nowMs - this.progressMs >= config.regionOperatorTimeoutMs ||
      nowMs - (this.blockedSinceMs ?? nowMs) >= blockedLimitMs(config)
    this.stalledSinceMs = isStalled ? this.progressMs : undefined
  }
}

/** The operators with the same purpose and target store that have timed out since such an operator last succeeded. */
interface Timeouts {
  readonly firstMs: number
  readonly last: Operator
  readonly count: number
  /** True if an operator that started after the first timeout has timed out too. */
  readonly isRepeated: boolean
}

const targetOf = ({ steps }: Operator): StoreId | undefined => steps.flatMap(storesNeeded)[0]
const purposeOf = (operator: Operator): string => `${operator.plan.desc} ${targetOf(operator)}`

const failureOf = ({ currentStep, plan, reason, state, steps }: Operator): string => {
  const step = steps[currentStep]
  return `${plan.desc} ${state === "timeout" ? "timed out" : "was cancelled:"} ${reason}${step === undefined ? "" : ` (${describeStep(step)})`}`
}

const hindranceOf = (operator: Operator, region: RegionInfo): Hindrance => {
  const step = operator.steps[operator.currentStep]!
  return step.type === "addLearner" && hasTakenEffect(step, region)
    ? snapshotHindrance(region, { id: step.peerId, storeId: step.storeId })
    : {
        reason: `the leader of region ${region.meta.id} has not carried out the step "${describeStep(step)}"`,
        obstacles: ["step"]
      }
}

export class Stalls {
  private readonly ofRegions = new Map<RegionId, Wait>()
  private readonly ofStores = new Map<string, Wait>()
  private readonly timeouts = new Map<string, Timeouts>()
  /**
   * When any repair last made progress. That also counts as progress for the changes that are queued behind the running
   * repairs.
   */
  private queueMovedMs: number | undefined

  /**
   * Records the checkers' decision about a region without an operator. If the decision is a plan that was not started,
   * `refusal` says why.
   */
  onDecision(view: ClusterView, region: RegionInfo, decision: Decision, refusal?: Hindrance): void {
    const { wanted } = decision
    if (wanted === undefined) {
      this.ofRegions.delete(region.meta.id)
      return
    }
    const wait = this.waitOf(view, region, wanted)
    const hindrance = decision._tag === "Nothing" ? { obstacles: [], ...decision } : refusal
    if (hindrance !== undefined) this.look(view, wait, hindrance)
  }

  /**
   * Records the progress of a region's running operator. The checkers skip such a region, so the progress is attributed
   * to the change that they required before the operator began.
   */
  onRunning(view: ClusterView, region: RegionInfo, operator: Operator): void {
    const wanted = this.ofRegions.get(region.meta.id)?.wanted ?? checkCatchUp(view, region)?.wanted
    if (wanted === undefined || operator.plan.regionId !== region.meta.id) return
    const wait = this.waitOf(view, region, wanted)
    // The steps of a retry do not count as progress, because the retry may fail at the same point.
    this.look(
      view,
      wait,
      hindranceOf(operator, region),
      wait.failure === undefined ? operator.stepStartedMs : undefined
    )
  }

  onEnded(operator: Operator): void {
    const { endedMs = 0, plan, state } = operator
    if (state === "success") {
      this.ofRegions.delete(plan.regionId)
      this.timeouts.delete(purposeOf(operator))
      if (plan.kind === "replica") this.queueMovedMs = endedMs
      return
    }
    if (state === "replaced") return
    const wait = this.ofRegions.get(plan.regionId)
    if (wait !== undefined) wait.failure = failureOf(operator)
    // A leader may refuse a split or a merge for good reasons, which the scheduler sees only as a timeout.
    const isRefused = plan.lastStepTimeoutMs !== undefined && operator.currentStep === operator.steps.length - 1
    if (state !== "timeout" || plan.kind === "replica" || isRefused) return
    const { count = 0, firstMs = endedMs, isRepeated = false } = this.timeouts.get(purposeOf(operator)) ?? {}
    this.timeouts.set(purposeOf(operator), {
      firstMs,
      last: operator,
      count: count + 1,
      isRepeated: isRepeated || operator.createdMs >= firstMs
    })
  }

  /**
   * Records the required changes that concern whole stores; `all` must list all of them. A change makes progress when
   * `left`, its remaining work, decreases.
   */
  onStores(view: ClusterView, all: ReadonlyArray<Wanted & Hindrance & { readonly left: number }>): void {
    const before = new Map(this.ofStores)
    this.ofStores.clear()
    for (const { change, left, storeId, ...hindrance } of all) {
      const key = `${change} ${storeId}`
      const wait = before.get(key) ?? new Wait({ change, storeId }, view.nowMs)
      wait.look(view, hindrance, left < wait.left ? view.nowMs : undefined)
      wait.left = left
      this.ofStores.set(key, wait)
    }
  }

  /** Called after each round of the patrol. Forgets regions that were merged away, and moves that were given up. */
  sweep(view: ClusterView, running: Iterable<Operator>): void {
    for (const id of this.ofRegions.keys()) if (view.region(id) === undefined) this.ofRegions.delete(id)
    if (this.timeouts.size === 0) return
    const purposes = new Set(Array.from(running, purposeOf))
    for (const [purpose, { last }] of this.timeouts) {
      const isGivenUp = !purposes.has(purpose) && view.nowMs - (last.endedMs ?? 0) > blockedLimitMs(view.config)
      if (isGivenUp) this.timeouts.delete(purpose)
    }
  }

  list({ config, nowMs }: ClusterView): ReadonlyArray<Stall> {
    const stalls: Array<Stall> = []
    const add = ({ failure, hindrance, stalledSinceMs, wanted }: Wait, regionId?: RegionId): void => {
      if (stalledSinceMs === undefined) return
      const { detail, obstacles } = hindrance
      const reason = detail === undefined ? hindrance.reason : `${hindrance.reason}: ${detail}`
      stalls.push({ ...wanted, regionId, obstacles, reason, failure, forMs: nowMs - stalledSinceMs })
    }
    for (const [regionId, wait] of this.ofRegions) add(wait, regionId)
    for (const wait of this.ofStores.values()) add(wait)
    for (const { count, firstMs, isRepeated, last } of this.timeouts.values()) {
      if (!isRepeated || (last.endedMs ?? 0) - firstMs < blockedLimitMs(config)) continue
      stalls.push({
        change: "move",
        storeId: targetOf(last),
        regionId: last.plan.regionId,
        reason: `${count} operators in a row have timed out`,
        failure: failureOf(last),
        obstacles: [last.steps[last.currentStep]?.type === "addLearner" ? "snapshot" : "step"],
        forMs: nowMs - firstMs
      })
    }
    return stalls
  }

  private waitOf(view: ClusterView, region: RegionInfo, wanted: Wanted): Wait {
    const wait = this.ofRegions.get(region.meta.id) ?? new Wait(wanted, view.nowMs)
    wait.wanted = wanted
    this.ofRegions.set(region.meta.id, wait)
    return wait
  }

  private look(view: ClusterView, wait: Wait, hindrance: Hindrance, stepMs?: number): void {
    const { obstacles, progressMs } = hindrance
    if (progressMs !== undefined) this.queueMovedMs = Math.max(progressMs, this.queueMovedMs ?? progressMs)
    const times = [progressMs, stepMs, obstacles.includes("queue") ? this.queueMovedMs : undefined]
    wait.look(view, hindrance, Math.max(...times.map((ms) => ms ?? Number.NEGATIVE_INFINITY)))
  }
}
