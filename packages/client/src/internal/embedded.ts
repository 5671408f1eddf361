export {
  checkMustExist,
  type EngineChoice,
  engineOfDirectory,
  gateOf,
  LoadedMemoryEngine,
  loadEngine,
  makeToolClient,
  type Obstacle,
  readDamageNotes,
  type WriteGate,
  type WritePolicy
} from "@reefkv/embedded/internal"
export { CommitBarrier } from "@reefkv/embedded/internal/durable"
export {
  hasDatabase,
  hasStage,
  type Loader,
  lockForRestore,
  openLoader,
  openStage,
  type Stage
} from "@reefkv/embedded/internal/staging"
export { makeNodeFolder } from "@reefkv/embedded/internal/toNode"
