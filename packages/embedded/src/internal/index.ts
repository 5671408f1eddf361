export * from "../clients/embeddedClient.ts"
export { type EmbeddedEngine, LoadedMemoryEngine } from "../directory/engines.ts"
export type { Obstacle, WriteGate, WritePolicy } from "../host/WriteGate.ts"
