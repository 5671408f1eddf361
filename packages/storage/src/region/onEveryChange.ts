import type { RegionChange } from "@reefkv/core"
import type { RegionId } from "@reefkv/wire"

/**
 * Creates an observer hook that drops a region's cached state on every change of the region. The state must be rebuilt
 * when a request needs it. This covers merges too, because the source region is reported as `removed` in the same step.
 */
export const onEveryChange =
  (drop: (regionId: RegionId) => void) =>
  (change: RegionChange): void => {
    switch (change.type) {
      case "created":
      case "members":
      case "shrunk":
      case "replaced":
      case "grown":
      case "epoch":
      case "removed":
        drop(change.regionId)
        return
      default:
        change satisfies never
    }
  }
