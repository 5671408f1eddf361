/** Exports for ReefKV's own packages only. The public exports are re-exported, so that a file needs only one import. */
export { admitRestart } from "../admit.ts"
export { askAround } from "../askPeers.ts"
export * from "../index.ts"
export { whyListsDiffer } from "../peerLists.ts"
export type { NodeRemoval } from "../removeNode.ts"
