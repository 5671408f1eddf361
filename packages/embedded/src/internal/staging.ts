export { discardStage, hasDatabase, hasStage, lockForRestore, openStage, type Stage } from "../directory/staging.ts"
export { type Loader, openLoader } from "../host/openLoader.ts"
