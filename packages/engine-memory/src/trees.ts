/** The state of a memory engine: one tree per column family. */
import { type ColumnFamily, perFamily, Tree, type WriteOp } from "@reefkv/engine"

export type Trees = Record<ColumnFamily, Tree>

/** Empty trees; for `nodeSize` see Tree. */
export const emptyTrees = (nodeSize?: number): Trees => perFamily(() => new Tree(undefined, nodeSize))
export const cloneTrees = (trees: Trees): Trees => perFamily((cf) => trees[cf].clone())

export const applyOps = (trees: Trees, ops: ReadonlyArray<WriteOp>): void => {
  for (let i = 0; i < ops.length; i++) {
    const op = ops[i]!
    const tree = trees[op.cf]
    switch (op.type) {
      case "put":
        // Copy bytes that are a view, because they would keep their whole buffer (a network frame) in memory.
        tree.put(
          op.key.byteOffset === 0 ? op.key : new Uint8Array(op.key),
          op.value.byteOffset === 0 ? op.value : new Uint8Array(op.value)
        )
        break
      case "delete":
        tree.delete(op.key)
        break
      case "deleteRange":
        tree.deleteRange(op.start, op.end)
        break
      case "deleteFrom":
        tree.deleteRange(op.start, undefined)
        break
    }
  }
}
