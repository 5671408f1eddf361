/**
 * Exports the directory lock as a separate entry point, so that an application's thread need not load the code of a
 * node.
 */
export { takeMarkedLock } from "@reefkv/engine-sqlite/internal"
