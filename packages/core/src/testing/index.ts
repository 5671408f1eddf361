/** For a router without Raft: the checks that a store makes before it takes a request, and the map that they look at. */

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
