/** In-memory row caches for engines whose reads are slow. */
export { CachedReads } from "./CachedReads.ts"
export { owned } from "./latin1Key.ts"
