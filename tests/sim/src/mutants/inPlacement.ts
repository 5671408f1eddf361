/** Bugs in the scheduler's placement of replicas and load, and in its choice of regions to merge. */
import type { MutantsByName } from "./Mutant.ts"

export const inPlacement: MutantsByName = {
  "balance-ignores-zones": {
    what: "balance moves a replica into a zone that has one, and the checker moves it back",
    workload: "scenario/zone-dies",
    in: "targetsAsFarApart",
    from: "staysApart(view, rolesWithout(region), storeId, meta.id)",
    to: "meta.id > 0"
  },
  "stalled-change-unreported": {
    what: "the status does not name a change that makes no progress",
    workload: "changes",
    in: "Wait.look",
    from: "isStalled ? this.progressMs : undefined",
    to: "isStalled && nowMs < 0 ? this.progressMs : undefined"
  },
  "full-store-keeps-replicas": {
    what: "no replica leaves a store that is low on space",
    workload: "changes",
    in: "needsSpace",
    from: "hasDisk(store) &&",
    to: "!hasDisk(store) &&"
  },
  "balance-refills-store": {
    what: "balance moves replicas to a store that must give them away again",
    workload: "changes",
    in: "moveTargets",
    from: "hasSpaceFor(view, store, region)",
    to: "store.meta.id > 0"
  },
  "merge-chases-split": {
    what: "two regions are merged although they are too large for one, and are split again",
    workload: "scenario/emptied-regions-merge",
    in: "fitIntoOneRegion",
    from: "a.approximateBytes + b.approximateBytes <= limits.regionSplitBytes &&"
  },
  "hot-regions-merge": {
    what: "the parts of a hot region are merged back while they are hot",
    workload: "scenario/hot-range-spreads",
    in: "whyNotTogether",
    from: "loadOf(source) + loadOf(target) >= view.config.hotRegionKeyRate / 2",
    to: "loadOf(source) < 0"
  }
}
