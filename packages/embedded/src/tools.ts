/** The tools for a data directory, which a running store does not load. */

export { type Conversion, convertDirectory, type Step, undoConversion } from "./convert/convert.ts"
export { nodeMark } from "./directory/engines.ts"
export { discardStage, hasDatabase, hasStage, lockForRestore, openStage, type Stage } from "./directory/staging.ts"
export { foldersOf, refuseOutdated, upgradeDirectory } from "./directory/upgrade.ts"
export { type Loader, openLoader } from "./host/openLoader.ts"
export type { Loss } from "./salvage/Copy.ts"
export { salvageToStage } from "./salvage/salvage.ts"
export { finishJoining, joinParts } from "./toNode/joinParts.ts"
export { inspectEmbedded, makeNodeFolder, markAsNode } from "./toNode/nodeDirectory.ts"
