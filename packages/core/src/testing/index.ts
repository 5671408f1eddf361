/**
 * Exports for test routers without Raft: the checks that a store makes before it accepts a request, and the region map
 * that these checks use.
 */

export { markGroupId } from "../raftstore/disk/mark.ts"
export {
  type CheckedPeer,
  type CheckedStore,
  checkCommands,
  checkKey,
  checkRead,
  checkRequest,
  needsOfSplit,
  needsOfWrite
} from "../raftstore/peer/requestChecks.ts"
export { RegionMap } from "../raftstore/state/regionMap.ts"
