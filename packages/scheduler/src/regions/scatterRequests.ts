/**
 * ScatterRegion requests. They are answered at once, as in PD, because some clients time out after 200 ms. A region that
 * cannot be scattered yet is retried for some seconds: directly after a split its replicas are pending. In this time
 * `GetOperator` reports a running scatter operator.
 */
import type { RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import { schedulerError } from "../common/SchedulerError.ts"
import type { OperatorStatus } from "../contract/SchedulerService.ts"
import { nothing } from "../operators/Operator.ts"
import { alreadySpread, type Scatterer, scatterDesc } from "../operators/scatter.ts"
import { checkBootstrapped, type Parts } from "../state/Parts.ts"

/** The maximum number of regions per request, and of regions that wait for a retry. */
const regionsMax = 10_000
/** How long a region is retried. */
const waitMaxMs = 3_000

interface Waiting {
  readonly group: string
  readonly sinceMs: number
  readonly sinceUnixMs: number
  reason: string
}

export const makeScatterRequests = (parts: Parts, scatterer: Scatterer) => {
  const { cluster, ids, operators } = parts
  const waiting = new Map<RegionId, Waiting>()

  /** Starts the operator. Returns the reason if the region must be retried, else undefined. */
  const scatter = Effect.fnUntraced(function* (regionId: RegionId, group: string) {
    // A scatter needs at most one new peer per replica.
    yield* ids.ensure(cluster.regions.get(regionId)?.meta.peers.length ?? 0)
    const region = cluster.regions.get(regionId)
    const decision = region === undefined ? nothing("not known") : scatterer.scatter(parts.view(), region, group)
    if (decision._tag === "Nothing") return decision.reason === alreadySpread ? undefined : decision.reason
    const added = operators.add(decision.plan)
    return added._tag === "Refused" ? added.reason : undefined
  })

  return {
    /**
     * Starts to scatter the regions. A region is reported as failed if it is unknown, or if it needs a retry and too
     * many regions are already waiting for a retry.
     */
    scatterRegions: Effect.fnUntraced(function* (regionIds: ReadonlyArray<RegionId>, group: string) {
      yield* checkBootstrapped(parts)
      if (regionIds.length > regionsMax) {
        return yield* schedulerError(
          "refused",
          `at most ${regionsMax} regions are allowed in one request, got ${regionIds.length}`
        )
      }
      const failedRegionsId: Array<RegionId> = []
      for (const regionId of regionIds) {
        const reason = yield* scatter(regionId, group)
        waiting.delete(regionId)
        if (reason === undefined) continue
        const mayWait = waiting.size < regionsMax
        if (mayWait) waiting.set(regionId, { group, sinceMs: parts.nowMs(), sinceUnixMs: parts.nowUnixMs(), reason })
        if (!mayWait || cluster.regions.get(regionId) === undefined) failedRegionsId.push(regionId)
      }
      const done = regionIds.length - failedRegionsId.length
      const finishedPercentage = regionIds.length === 0 ? 100 : Math.floor((done * 100) / regionIds.length)
      return { finishedPercentage, failedRegionsId }
    }),

    /** Called by a timer: retries the waiting regions, and drops those that have waited for too long. */
    retry: Effect.suspend(() =>
      Effect.forEach(
        [...waiting],
        Effect.fnUntraced(function* ([regionId, one]) {
          const reason = yield* scatter(regionId, one.group)
          // A newer request for this region has replaced the entry, and has its own time limit.
          if (waiting.get(regionId) !== one) return
          if (reason === undefined || parts.nowMs() - one.sinceMs >= waitMaxMs) waiting.delete(regionId)
          else one.reason = reason
        }),
        { discard: true }
      )
    ),

    /**
     * Returns the status of a running operator for a region that waits for a retry, and undefined for any other region.
     */
    status: (regionId: RegionId): OperatorStatus | undefined => {
      const one = waiting.get(regionId)
      if (one === undefined || cluster.regions.get(regionId) === undefined) return undefined
      return {
        operatorId: 0,
        regionId,
        desc: scatterDesc,
        kind: "admin",
        state: "running",
        steps: [],
        currentStep: 0,
        reason: one.reason,
        createdUnixMs: one.sinceUnixMs,
        elapsedMs: parts.nowMs() - one.sinceMs
      }
    }
  }
}
