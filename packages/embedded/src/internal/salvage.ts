export type { Loss } from "../salvage/Copy.ts"
export { salvageToStage } from "../salvage/salvage.ts"
