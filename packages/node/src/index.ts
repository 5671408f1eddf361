export { expandHome } from "@reefkv/disk/internal"
export { type EventLine, schedulerEventLine, storeEventLine } from "@reefkv/server"
export { RELEASE as version } from "@reefkv/wire/internal"
export { dashboardCommand } from "./dashboard/dashboardCommand.ts"
export { type LocalClusterOptions, startLocalCluster, storeDirectory } from "./local/localCluster.ts"
export { localGroup } from "./local/localGroup.ts"
export { makeNodeStatus } from "./node/nodeStatus.ts"
export {
  decodeNodeFlags,
  type RunningNode,
  startNode,
  startNodeWith
} from "./node/startNode.ts"
export { type ReplicationReport, watchReplication } from "./node/watchReplication.ts"
export { furtherStoreCommand, nodeCommand, schedulerCommand, storeCommand } from "./programs.ts"
export { layerLogTo } from "./runtime/processLog.ts"
export { progressBar } from "./runtime/progressBar.ts"
export { printFailure, runProcess } from "./runtime/runProcess.ts"
export { Shell } from "./runtime/Shell.ts"
export { loadEngine } from "./servers/engines.ts"
export { SchedulerServer, schedulerProcess } from "./servers/schedulerProcess.ts"
export { layerStoppedStore } from "./servers/stoppedStore.ts"
export { type StoreValues, storeProcess } from "./servers/storeProcess.ts"
export { addressOf, type HostPort } from "./settings/address.ts"
export { StartError } from "./settings/command.ts"
export { fileProblem } from "./settings/fileProblem.ts"
