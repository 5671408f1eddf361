/** `put` and `insert` of one row. docs/internals/put.md follows this call down to the files. */
import type { StoreTransaction } from "@reefkv/client"
import type { Key } from "../../format/key.ts"
import type { PutOptions } from "../contract/Table.ts"
import { packedKey } from "../keys/rowKeys.ts"
import type { PackedRow, PutValue } from "../rows/PackedRows.ts"
import type { Shape } from "../shapes/shapes.ts"
import type { Body } from "./Body.ts"
import { areFinal, finalRows } from "./finalRows.ts"
import { insertRow } from "./insertRow.ts"
import { putRow } from "./putRow.ts"
import { type Mode, type Putting, puttingOf, putValue } from "./putValue.ts"
import { ttlOf } from "./rowExpiry.ts"
import type { TableWriter } from "./TableWriter.ts"

/** This function is not async, because a burst of writes would hold a suspended function for each waiting call. */
export const putOne = (
  writer: TableWriter,
  call: "put" | "insert",
  key: Key,
  value: unknown,
  options: PutOptions | undefined
): Promise<void> => {
  try {
    // 1. Validate and encode the row at once, because the program may change its value after the call.
    const ttlMs = ttlOf(writer.definition.name, options)
    const packed = packedKey(writer.rows, writer.definition, key)
    const putting = puttingOf(writer, call, options)
    const encoding = validateAndEncode(writer, putting, key, value)
    const { mode } = putting
    if (encoding instanceof Promise) return putAfterSchema(writer, mode, packed, encoding, ttlMs)

    // 2. Wait for the earlier writes of the key, and begin a transaction.
    const { encoded, merge } = encoding
    return writer.write(packed, (txn, shape) =>
      // 3. Write the row and its index entries. The transaction commits when this function has finished.
      storeRow(writer, txn, shape, mode, { packed, encoded, merge }, ttlMs)
    )
  } catch (error) {
    return Promise.reject(error)
  }
}

/** A separate function, because a closure over `value` in `putOne` would retain the value until the commit. */
const validateAndEncode = (writer: TableWriter, putting: Putting, key: Key, value: unknown) =>
  writer.withSchema(() => putValue(writer, putting, value, { collection: writer.definition.name, key }))

const storeRow = (
  writer: TableWriter,
  txn: StoreTransaction,
  shape: Shape,
  mode: Mode,
  row: PackedRow,
  ttlMs: number | undefined
): Promise<void> => {
  const store = (final: PackedRow, rest: Mode): Promise<void> =>
    mode === "insert" ? insertRow(writer, txn, shape, final, ttlMs) : putRow(writer, txn, shape, rest, final, ttlMs)
  // In this mode, the first read is that of the stored row.
  if (mode === "put" && writer.isDirect) txn.announceWrite()
  if (row.merge === undefined && areFinal(writer.definition, shape)) return store(row, mode)
  // `finalRows` has already compared its result with the stored row, so that result only replaces it.
  return finalRows(writer, txn, shape, [row], mode).then(([final = row]) => store(final, "replace"))
}

/** Takes the place in the write queue at once, and begins the transaction when an asynchronous schema has finished. */
const putAfterSchema = (
  writer: TableWriter,
  mode: Mode,
  packed: Uint8Array,
  encoding: Promise<PutValue>,
  ttlMs: number | undefined
): Promise<void> => {
  const bodyOf =
    ({ encoded, merge }: PutValue): Body<void> =>
    (txn, shape) =>
      storeRow(writer, txn, shape, mode, { packed, encoded, merge }, ttlMs)
  return writer.writeChecked(packed, encoding.then(bodyOf))
}
