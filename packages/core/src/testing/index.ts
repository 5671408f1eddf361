/** Helpers for tests that run a store. */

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
