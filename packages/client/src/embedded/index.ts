export {
  type EmbeddedOptions,
  type EmbeddedStore,
  layerEmbedded,
  makeEmbeddedClient,
  makeToolClient
} from "./embeddedClient.ts"
export type { EmbeddedEngine } from "./engines.ts"
