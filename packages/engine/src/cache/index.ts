/** Rows that engines with slower reads keep in memory. */
export { CachedReads } from "./CachedReads.ts"
export { owned } from "./latin1Key.ts"
