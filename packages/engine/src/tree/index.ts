/** The ordered map of byte strings that engines keep in memory. */
export { compareBytes, equalBytes } from "./node.ts"
export { successor } from "./successor.ts"
export { Tree, type TreeEntry, type TreeSums } from "./Tree.ts"
