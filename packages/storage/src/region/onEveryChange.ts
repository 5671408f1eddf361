import type { RegionChange } from "@reefkv/core"
import type { RegionId } from "@reefkv/wire"

/**
 * The hook for state of a region that is dropped at each of its changes, and built again when a request needs it. That is right
 * as long as a change concerns one region, and brings no keys whose state is kept under another region's id.
 */
export const onEveryChange =
  (drop: (regionId: RegionId) => void) =>
  (change: RegionChange): void => {
    switch (change.type) {
      case "created":
      case "members":
      case "shrunk":
      case "replaced":
      case "removed":
        drop(change.regionId)
        return
      default:
        change satisfies never
    }
  }
