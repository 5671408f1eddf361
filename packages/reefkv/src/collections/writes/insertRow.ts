/**
 * An insert in a transaction of its own reads nothing first. It presumes that its row and its unique entries are absent, and the
 * store checks that in the commit. If not, the transaction runs again and reads, which tells an expired row from a living one.
 */
import type { KvTransaction } from "@reefkv/client/facade"
import { presumeAbsence } from "@reefkv/client/internal"
import { mapKey } from "@reefkv/wire"
import type { PackedRow } from "../rows/PackedRows.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { Shape } from "../shapes/shapes.ts"
import type { RowWriter } from "./RowWriter.ts"

/** The write of a new row puts every key that it has found absent, so the store checks them all. */
const withoutReads = (txn: KvTransaction): RowStore => {
  const presumed = new Set<string>()
  return {
    inner: txn,
    timestamp: () => txn.timestamp(),
    get: async (key) => void presumed.add(mapKey(key)),
    put: (key, value) => (presumed.has(mapKey(key)) ? txn.insert(key, value) : txn.put(key, value)),
    delete: (key) => txn.delete(key)
  }
}

export const insertRow = (
  { access, putRow }: RowWriter,
  txn: KvTransaction,
  shape: Shape,
  row: PackedRow,
  ttlMs: number | undefined
): Promise<void> => {
  const insertIn = (store: RowStore): Promise<void> => putRow(store, shape, "insert", row, ttlMs)
  // A program's transaction needs the error at the call. A standby has its own check of duplicates (forceCommit.ts).
  if (access.calls !== undefined || access.isStandby?.() === true || !presumeAbsence(txn)) return insertIn(txn)
  // A row that is refused has written nothing. Only the reads can tell whether `exists` or `taken` comes before its error.
  return insertIn(withoutReads(txn)).catch(() => insertIn(txn))
}
