export { hasDatabase, hasStage, openStage } from "../directory/staging.ts"
