export { makeToolClient } from "@reefkv/embedded/internal"
export { hasDatabase, hasStage, lockForRestore, openStage } from "@reefkv/embedded/internal/staging"
export { makeNodeFolder } from "@reefkv/embedded/internal/toNode"
