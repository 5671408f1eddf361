/** The calls of a store to its disk, in the order of their execution. They can be replayed on another engine. */
import { type GroupAppend, type TruncationMark, WriteBatch, type WriteOp } from "@reefkv/engine"
import type { DiskFlip } from "./flips.ts"

export type DiskCall =
  /** The store was started: for the first time, after a crash, or after a graceful stop. */
  | { readonly type: "open" }
  | { readonly type: "write"; readonly ops: ReadonlyArray<WriteOp>; readonly sync: boolean }
  | { readonly type: "sync" }
  | { readonly type: "append"; readonly groups: ReadonlyArray<GroupAppend> }
  | {
      readonly type: "compact"
      readonly groups: ReadonlyArray<{ readonly groupId: number; readonly mark: TruncationMark }>
    }
  | { readonly type: "destroy"; readonly groupIds: ReadonlyArray<number> }
  /** A stored byte changed. Later calls are not recorded: see replay.ts. */
  | { readonly type: "rot"; readonly flip: DiskFlip }
  /** The store crashed. `keepWrites` of the unsynced writes remain, or all if there are fewer. */
  | { readonly type: "crash"; readonly keepWrites: number; readonly keepCompactions: boolean }

export const batchOf = (ops: ReadonlyArray<WriteOp>): WriteBatch => {
  const batch = new WriteBatch()
  for (const op of ops) {
    switch (op.type) {
      case "put":
        batch.put(op.cf, op.key, op.value)
        break
      case "delete":
        batch.delete(op.cf, op.key)
        break
      case "deleteRange":
        batch.deleteRange(op.cf, op.start, op.end)
        break
      case "deleteFrom":
        batch.deleteFrom(op.cf, op.start)
        break
    }
  }
  return batch
}
