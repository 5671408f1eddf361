export * from "../clients/embeddedClient.ts"
export { LoadedMemoryEngine } from "../engines/builtIn.ts"
export {
  type EngineChoice,
  type EngineChoice as EmbeddedEngine,
  engineOfDirectory,
  loadEngine
} from "../engines/loadEngine.ts"
export type { Obstacle, WriteGate, WritePolicy } from "../host/WriteGate.ts"
