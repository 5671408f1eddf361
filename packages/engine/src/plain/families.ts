/** Column families in one ordered map: each key begins with the byte of its family. */
import type { ColumnFamily } from "../ColumnFamily.ts"
import type { KeyRange } from "../Engine.ts"
import { compareBytes } from "../tree/node.ts"
import type { WriteOp } from "../WriteBatch.ts"
import type { EngineChange } from "./PlainEngine.ts"

/** The key prefix of each family. These bytes are stored on disk, so they must never change. */
const prefixes: Record<ColumnFamily, number> = {
  default: 1,
  lock: 2,
  write: 3,
  raft: 4,
  raw: 5,
  raw_lock: 6,
  raw_write: 7
}

export const storedKey = (cf: ColumnFamily, key: Uint8Array): Uint8Array => {
  const stored = new Uint8Array(1 + key.length)
  stored[0] = prefixes[cf]
  stored.set(key, 1)
  return stored
}

export const storedRange = (cf: ColumnFamily, start: Uint8Array, end?: Uint8Array): KeyRange => ({
  start: storedKey(cf, start),
  end: end === undefined || end.length === 0 ? Uint8Array.of(prefixes[cf] + 1) : storedKey(cf, end)
})

export const changesOf = (ops: ReadonlyArray<WriteOp>): Array<EngineChange> => {
  const changes: Array<EngineChange> = []
  for (const op of ops) {
    if (op.type === "put") changes.push({ type: "put", key: storedKey(op.cf, op.key), value: op.value })
    else if (op.type === "delete") changes.push({ type: "delete", key: storedKey(op.cf, op.key) })
    else {
      const { end, start } = storedRange(op.cf, op.start, op.type === "deleteRange" ? op.end : undefined)
      if (compareBytes(start, end) < 0) changes.push({ type: "deleteRange", start, end })
    }
  }
  return changes
}
