export { engineKinds } from "@reefkv/config"
export { type EventLevel, type EventLine, schedulerEventLine, storeEventLine } from "@reefkv/server"
export { addressOf, type HostPort, isLoopback, parseAddress } from "./address.ts"
export { configCommand, StartError } from "./command.ts"
export { dashboardCommand } from "./dashboardCommand.ts"
export { type EngineKind, loadEngine } from "./engines.ts"
export { expandHome } from "./expandHome.ts"
export { fileProblem } from "./fileProblem.ts"
export { type LocalClusterOptions, startLocalCluster, storeDirectory } from "./localCluster.ts"
export { localGroup } from "./localGroup.ts"
export type { NodeValues } from "./nodeParts.ts"
export { makeNodeStatus } from "./nodeStatus.ts"
export { layerLogTo, layerProcessLog } from "./processLog.ts"
export { furtherStoreCommand, nodeCommand, schedulerCommand, storeCommand } from "./programs.ts"
export { progressBar } from "./progressBar.ts"
export { printFailure, runProcess } from "./runProcess.ts"
export { OutputError, Shell } from "./Shell.ts"
export { SchedulerServer, type SchedulerValues, schedulerProcess } from "./schedulerProcess.ts"
export {
  decodeNodeFlags,
  type NodeError,
  type NodeOptions,
  type RunningNode,
  startNode,
  startNodeWith
} from "./startNode.ts"
export { layerStoppedStore } from "./stoppedStore.ts"
export { StoreServer, type StoreValues, storeProcess } from "./storeProcess.ts"
export { version } from "./version.ts"
