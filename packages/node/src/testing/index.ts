/** Real processes for tests. */

export { awaitCondition } from "./awaitCondition.ts"
export { awaitRefusal } from "./awaitRefusal.ts"
export { commandOf } from "./commandOf.ts"
export { directoryBytes } from "./directoryBytes.ts"
export { freeAddresses, freePort } from "./freeAddresses.ts"
export { fetchJson, type StoreRegion, storeEvents, storePending, storeRegions } from "./httpStatus.ts"
export { awaitReplicated, leaderOf, regionsOf } from "./observe.ts"
export { type RealProcess, spawnProcess } from "./RealProcess.ts"
export {
  type Flags,
  flagArgs,
  type Member,
  makeWorkplace,
  quickStoreFlags,
  type StoreMember,
  startCluster,
  steadyLeaderFlags,
  type TestCluster,
  type Workplace
} from "./TestCluster.ts"
