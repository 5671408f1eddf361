export { hasDatabase, hasStage, lockForRestore, openStage } from "../directory/staging.ts"
