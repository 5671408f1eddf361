export {
  type DefinedEngine,
  defineEngine,
  type EngineChange,
  type EngineDefinition,
  type EngineReader,
  type EngineScan,
  type EngineSnapshot,
  engineLimits,
  isDefinedEngine,
  type PlainEngine
} from "../plain/PlainEngine.ts"
