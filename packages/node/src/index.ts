/** Starts stores, schedulers and nodes as processes. */

export { askLeader, askReports, sendReport } from "./backup/askLeader.ts"
export { BackupSecrets } from "./backup/backupArchive.ts"
export { flushClusterBackup, makeReportReader } from "./backup/makeReportReader.ts"
export { dashboardCommand } from "./dashboard/dashboardCommand.ts"
export { type LocalClusterOptions, startLocalCluster, storeDirectory } from "./local/localCluster.ts"
export { localGroup } from "./local/localGroup.ts"
export { readSharedConfig, sharedConfigFlag } from "./local/sharedConfig.ts"
export { listenForNodeStop } from "./node/furtherStores.ts"
export { makeNodeStatus } from "./node/nodeStatus.ts"
export { decodeNodeFlags, startNode, startNodeWith } from "./node/startNode.ts"
export { type ReplicationReport, watchReplication } from "./node/watchReplication.ts"
export { furtherStoreCommand, nodeCommand, schedulerCommand, storeCommand } from "./programs.ts"
export { changeQueue } from "./queues/changeQueue.ts"
export { helpColumns, wrapHelpLine } from "./runtime/helpText.ts"
export { noteToolWrite } from "./runtime/noteToolWrite.ts"
export { layerLogTo } from "./runtime/processLog.ts"
export { progressBar } from "./runtime/progressBar.ts"
export { printFailure, runProcess } from "./runtime/runProcess.ts"
export { Shell } from "./runtime/Shell.ts"
export { checkEngine, engineFlag, engineText, loadEngine } from "./servers/engines.ts"
export { SchedulerServer, schedulerProcess } from "./servers/schedulerProcess.ts"
export { layerStoppedStore } from "./servers/stoppedStore.ts"
export { storeProcess } from "./servers/storeProcess.ts"
export { explainingVanished, type Watch } from "./servers/vanishedDirectory.ts"
export { addressOf } from "./settings/address.ts"
export { StartError } from "./settings/command.ts"
export { encodingFlag } from "./settings/encodingFlag.ts"
export { fileProblem } from "./settings/fileProblem.ts"
export { readStoreConfig } from "./settings/readStoreConfig.ts"
export { textFlag } from "./settings/textFlag.ts"
export {
  dataVariables,
  insecureFlag,
  refuseVariables,
  securityVariables,
  settingVariables
} from "./settings/variables.ts"
