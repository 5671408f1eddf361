export * from "../clients/embeddedClient.ts"
export { layerEmbedded, open, openStore } from "../clients/open.ts"
export { checkMustExist } from "../directory/checkMustExist.ts"
export { readDamageNotes } from "../directory/damageNote.ts"
export { LoadedMemoryEngine } from "../engines/builtIn.ts"
export {
  type EngineChoice,
  type EngineChoice as EmbeddedEngine,
  engineOfDirectory,
  loadEngine
} from "../engines/loadEngine.ts"
export type { Obstacle } from "../host/gateReplies.ts"
export { handoverRecordName } from "../host/handoverRecord.ts"
export type { WriteGate, WritePolicy } from "../host/WriteGate.ts"
