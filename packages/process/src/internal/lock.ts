/** An entry of its own, so that an application's thread loads nothing of a node. */
export { takeLock } from "@reefkv/engine-sqlite/internal"
