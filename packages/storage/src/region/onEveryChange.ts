import type { RegionChange } from "@reefkv/core"
import type { RegionId } from "@reefkv/wire"

/**
 * The hook for state of a region that is dropped at each of its changes, and built again when a request needs it. That is right
 * for a merge too: its source is `removed` in the same step.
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
