export { type Loss, salvageToStage } from "@reefkv/embedded/internal/salvage"
