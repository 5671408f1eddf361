/**
 * Merges small neighbouring regions of an embedded store, whose scheduler does not track regions and so cannot merge
 * them. After a split, a merge waits as long as in a cluster with default settings. Empty regions are also merged at
 * startup, because some programs run only briefly.
 */

import type { RegionStatus, RouterService } from "@reefkv/core"
import { defaultSchedulerConfig as config, fitIntoOneRegion, type SplitLimits } from "@reefkv/scheduler"
import { type ApiVersion, epochOf, mapKey, whyNotMergeable } from "@reefkv/wire"
import { Effect } from "effect"

/** A region boundary is kept for this many checks after its split, or after the store's start. */
const newBoundLooks = 4
/** The interval between checks. It is mutable so that tests can see merges within seconds. */
export const mergeTiming = { lookEveryMs: config.splitMergeIntervalMs / newBoundLooks }
/**
 * The interval at which a started merge is polled. It also spaces merges apart, because requests to the source region
 * wait during a merge.
 */
const pauseMs = 10
/** The maximum number of polls for one merge. */
const pausesMax = 200

type Router = Pick<RouterService, "regions" | "regionByKey" | "adminEffect">

export class SmallRegions {
  private readonly router: Router
  private readonly apiVersion: ApiVersion
  private readonly limits: SplitLimits
  /** For the start key of each region, the number of checks until this boundary may be removed. */
  private bounds: ReadonlyMap<string, number> | undefined

  constructor(router: Router, apiVersion: ApiVersion, limits: SplitLimits) {
    this.router = router
    this.apiVersion = apiVersion
    this.limits = limits
  }

  readonly mergeAtIntervals: Effect.Effect<never> = Effect.forever(
    Effect.andThen(
      Effect.suspend(() => this.look()),
      Effect.sleep(mergeTiming.lookEveryMs)
    )
  )

  /**
   * One check: tries to merge each pair of neighbours, from left to right. A merged region may also merge with its next
   * neighbour.
   */
  private readonly look = Effect.fnUntraced({ self: this }, function* () {
    const starts = this.router.regions().map(({ region }) => region.startKey)
    const last = this.bounds
    const waits = (key: string): number => Math.max(0, (last?.get(key) ?? newBoundLooks + 1) - 1)
    const bounds = new Map(starts.map(mapKey).map((key) => [key, waits(key)]))
    this.bounds = bounds
    for (const [i, start] of starts.entries()) {
      const before = starts[i - 1]
      if (before === undefined) continue
      const isEmpty = (key: Uint8Array): boolean => this.router.regionByKey(key)?.approximateKeys === 0
      const isDue = last === undefined ? isEmpty(before) || isEmpty(start) : bounds.get(mapKey(start)) === 0
      // Forget a removed boundary, so that a new split at the same key gets the full delay, even if it comes before the
      // next check.
      if (isDue && (yield* this.merge(before, start))) bounds.delete(mapKey(start))
    }
  })

  /**
   * Merges the left region into the right region. Returns true if the left region is gone. A refused merge is retried
   * at the next check.
   */
  private readonly merge = Effect.fnUntraced({ self: this }, function* (leftKey: Uint8Array, rightKey: Uint8Array) {
    const { router } = this
    const sourceId = router.regionByKey(leftKey)?.region.id
    for (let pauses = 0; pauses < pausesMax; pauses++) {
      const [source, target] = [router.regionByKey(leftKey), router.regionByKey(rightKey)]
      if (source?.region.id !== sourceId) return true
      if (source === undefined || target === undefined || !this.canMerge(source, target)) return false
      const { region } = source
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      // The request is sent at each poll, because it is refused at startup until the regions have elected their
      // leaders.
      yield* router.adminEffect({ header, command: { type: "merge", target: target.region } })
      yield* Effect.sleep(pauseMs)
    }
    return false
  })

  private canMerge(a: RegionStatus, b: RegionStatus): boolean {
    return (
      a.damage === undefined &&
      b.damage === undefined &&
      fitIntoOneRegion(a, b, this.limits) &&
      whyNotMergeable(a.region, b.region, this.apiVersion) === undefined
    )
  }
}
