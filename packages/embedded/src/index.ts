/** A store inside the program's process. */

export {
  type EmbeddedOptions,
  type EmbeddedStore,
  makeEmbeddedClient,
  makeToolClient
} from "./clients/embeddedClient.ts"
export { layerEmbedded, open, openStore } from "./clients/open.ts"
export { checkMustExist } from "./directory/checkMustExist.ts"
export { readDamageNotes } from "./directory/damageNote.ts"
export type { UpgradeProgress } from "./directory/upgradeProgress.ts"
export { LoadedMemoryEngine } from "./engines/builtIn.ts"
export { type EngineChoice, engineOfDirectory, loadEngine } from "./engines/loadEngine.ts"
export { CommitBarrier } from "./host/durable/CommitBarrier.ts"
export type { Obstacle } from "./host/gateReplies.ts"
export { handoverRecordName } from "./host/handoverRecord.ts"
export { WriteGate, type WritePolicy } from "./host/WriteGate.ts"
