/**
 * Merges regions of an embedded store that fit into one, because its scheduler does not track regions. The delay after a split
 * is that of a cluster with default settings. Empty regions also merge at the start, because some programs run only briefly.
 */

import type { RegionStatus, RouterService } from "@reefkv/core"
import { defaultSchedulerConfig as config } from "@reefkv/scheduler"
import { fitIntoOneRegion, type SplitLimits } from "@reefkv/scheduler/internal"
import { type ApiVersion, epochOf, mapKey, whyNotMergeable } from "@reefkv/wire"
import { Effect } from "effect"

/** A boundary between regions is kept for this many looks after its split, or after the start. */
const newBoundLooks = 4
/** Tests lower the interval, to see merges within seconds. */
export const mergeTiming = { lookEveryMs: config.splitMergeIntervalMs / newBoundLooks }
/** A merge takes a few passes of the store's loop. Requests to its source wait meanwhile, so merges follow each other with a pause. */
const pauseMs = 10
/** Most pauses for one merge. */
const pausesMax = 200

type Router = Pick<RouterService, "regions" | "regionByKey" | "adminEffect">

export class SmallRegions {
  private readonly router: Router
  private readonly apiVersion: ApiVersion
  private readonly limits: SplitLimits
  /** For the start key of each region, the number of looks until this boundary may be removed. */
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

  /** Goes through the regions from left to right. A merged region is compared with its next neighbour too. */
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
      // After the merge, a new split at the same key must wait again, also if it comes before the next look.
      if (isDue && (yield* this.merge(before, start))) bounds.delete(mapKey(start))
    }
  })

  /** Returns true if the left region is gone. A merge that is refused is tried again at the next look. */
  private readonly merge = Effect.fnUntraced({ self: this }, function* (leftKey: Uint8Array, rightKey: Uint8Array) {
    const { router } = this
    const sourceId = router.regionByKey(leftKey)?.region.id
    for (let pauses = 0; pauses < pausesMax; pauses++) {
      const [source, target] = [router.regionByKey(leftKey), router.regionByKey(rightKey)]
      if (source?.region.id !== sourceId) return true
      if (source === undefined || target === undefined || !this.canMerge(source, target)) return false
      const { region } = source
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      // Repeated, because the regions elect their leaders at the start.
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
