import type { Action } from "@reefkv/server"

/** The dashboard's buttons do what the console does, so that links repeat them too. */
export const commandOfAction = (action: Action): string => {
  switch (action.action) {
    case "split":
      return `split ${action.regionId}`
    case "merge":
      return `merge ${action.regionId} ${action.targetId}`
    case "transferLeader":
      return `lead ${action.regionId} ${action.storeId}`
    case "addPeer":
      return `grow ${action.regionId} ${action.storeId}`
    case "removePeer":
      return `shrink ${action.regionId} ${action.storeId}`
    case "drainStore":
      return `drain ${action.storeId}`
    case "keepStore":
      return `keep ${action.storeId}`
  }
}
