export { type EmbeddedOptions, type EmbeddedStore, layerEmbedded, makeEmbeddedClient } from "./embeddedClient.ts"
export type { EmbeddedEngine } from "./engines.ts"
