/**
 * Tracks a store's regions from the notifications that a RegionObserver receives, and checks that they always equal the
 * regions that the store's router returns.
 */
import type { RegionChange, RegionObserver, RouterService } from "@reefkv/core"
import { compareBytes, epochOf, type metapb, type RegionId } from "@reefkv/wire"
import type { World } from "../world/World.ts"

export class ObservedRegions implements RegionObserver {
  private readonly regions = new Map<RegionId, metapb.Region>()
  /** The term in which this store leads the region. */
  private readonly ledTerms = new Map<RegionId, number>()
  private readonly router: RouterService
  /** The failure message for the first notification whose `type` did not match the actual change. */
  private misnamed: string | undefined

  constructor(router: RouterService) {
    this.router = router
    router.observe(this)
  }

  readonly onChange = (change: RegionChange): void => {
    const { regionId, type } = change
    if (!fits(this.regions.get(regionId), change))
      this.misnamed ??= `region ${regionId}: a change is not of type ${type}`
    if (change.type !== "removed") this.regions.set(regionId, change.region)
    else {
      this.regions.delete(regionId)
      this.ledTerms.delete(regionId)
    }
  }
  readonly onRole = (regionId: RegionId, { isLeader, term }: { isLeader: boolean; term: number }): void => {
    if (isLeader) this.ledTerms.set(regionId, term)
    else this.ledTerms.delete(regionId)
  }

  check(world: World): void {
    if (this.misnamed !== undefined) world.fail(this.misnamed)
    const known = this.router.regions()
    if (known.length !== this.regions.size) {
      world.fail(`the router has ${known.length} regions, but its observer ${this.regions.size}`)
    }
    for (const { region } of known) {
      if (this.regions.get(region.id) !== region) world.fail(`region ${region.id}: its observer has another state`)
    }
    for (const [regionId, term] of this.ledTerms) {
      const status = this.router.region(regionId)
      // The store notices a lost leadership only with the next Ready. Until then the router may return a higher term.
      if (status !== undefined && status.term < term)
        world.fail(`region ${regionId} is in term ${status.term}, but its observer was notified of term ${term}`)
    }
  }
}

const fits = (before: metapb.Region | undefined, change: RegionChange): boolean => {
  switch (change.type) {
    case "created":
      return before === undefined
    case "members":
      return before !== undefined && epochOf(before).version === epochOf(change.region).version
    case "shrunk":
      return before !== undefined && isInside(change.region, before)
    case "grown":
      return before !== undefined && isInside(before, change.region) && !isInside(change.region, before)
    case "epoch":
      return before !== undefined && isInside(before, change.region) && isInside(change.region, before)
    case "replaced":
      return before !== undefined
    case "removed":
      return true
    default:
      return change satisfies never
  }
}

const isInside = (inner: metapb.Region, outer: metapb.Region): boolean =>
  compareBytes(inner.startKey, outer.startKey) >= 0 &&
  (outer.endKey.length === 0 || (inner.endKey.length > 0 && compareBytes(inner.endKey, outer.endKey) <= 0))
