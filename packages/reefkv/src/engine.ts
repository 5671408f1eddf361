/** The entry `reefkv/engine`: the contract of a storage engine. */
export {
  type DefinedEngine,
  defineEngine,
  type EngineChange,
  type EngineDefinition,
  type EngineReader,
  type EngineScan,
  type EngineSnapshot,
  engineLimits,
  type PlainEngine
} from "@reefkv/engine"
