export {
  type CommitFeed,
  type Commits,
  isInsideTransaction,
  isolationOf,
  isRangeDeletion,
  isUnimplemented,
  makeClients,
  type OpenCommitFeed,
  openCommitFeedOf,
  outsideTransaction,
  ownTransaction,
  type PdClient,
  partlyWritten,
  ReadSet,
  readSetBounds,
  recording
} from "@reefkv/network-client/internal"
export { endpointsOf, keyspaceForm, makePdClient, withSecurity } from "@reefkv/network-client/internal/connect"
export { checkOptions } from "../facade/checkOptions.ts"
export { nextTurn } from "../facade/idle.ts"
export { openClients } from "../facade/Kv.ts"
export { enterProcess, type LocalProcess, localProcess } from "../facade/localProcess.ts"
export { makePaced } from "../facade/paced.ts"
export { pagesInBackground } from "../facade/Watch.ts"
