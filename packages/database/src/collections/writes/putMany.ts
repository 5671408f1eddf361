/**
 * `putMany` and `insertMany`. A call validates and encodes its values at once, and then queues a body that writes them
 * in one transaction.
 */

import type { Key } from "../../format/key.ts"
import type { PutOptions } from "../contract/Table.ts"
import { packedKey } from "../keys/rowKeys.ts"
import { PackedRows } from "../rows/PackedRows.ts"
import { writeMany } from "../rows/writeMany.ts"
import type { Body } from "./Body.ts"
import { collectRows } from "./collectRows.ts"
import { encodeRows } from "./encodeRows.ts"
import { areFinal, finalRows } from "./finalRows.ts"
import { insertRows } from "./insertRow.ts"
import { putRow, readsRows } from "./putRow.ts"
import { type Mode, puttingOf } from "./putValue.ts"
import { ttlOf } from "./rowExpiry.ts"
import type { TableWriter } from "./TableWriter.ts"

export const putMany = async (
  writer: TableWriter,
  call: "put" | "insert",
  given: Iterable<unknown>,
  options: PutOptions | undefined
): Promise<void> => {
  const { definition, rows } = writer
  const ttlMs = ttlOf(definition.name, options)
  const pairs = collectRows(definition.name, `${call}Many`, given, "[key, value]")
  const { fresh, mode } = puttingOf(writer, call, options)
  const encoding = writer.withSchema(() => encodeRows(writer, { mode, fresh }, pairs))
  if (!(encoding instanceof Promise)) return writeAll(writer, mode, ttlMs, encoding)
  // The cast is safe, because `encodeRows` has checked the pairs and their keys.
  const keys = pairs.map((pair) => packedKey(rows, definition, (pair as [Key, unknown])[0]))
  const checking = writer.wait(encoding, pairs.length).then((writes) => bodyForMany(writer, mode, ttlMs, writes))
  return writer.writeChecked(() => keys, checking)
}

/**
 * Queues the encoded rows. This is a separate function, because closures created inside `putMany` would retain the
 * program's values until the commit.
 */
const writeAll = (writer: TableWriter, mode: Mode, ttlMs: number | undefined, writes: PackedRows): Promise<void> =>
  writer.write(() => writes.keys(), bodyForMany(writer, mode, ttlMs, writes))

const bodyForMany =
  (writer: TableWriter, mode: Mode, ttlMs: number | undefined, writes: PackedRows): Body<void> =>
  async (txn, shape) => {
    const { target } = shape
    const written =
      areFinal(writer.definition, shape) && writes.merges.size === 0
        ? writes
        : PackedRows.from(await finalRows(writer, txn, shape, writes.slice(), mode))
    if (mode === "insert") return insertRows(writer, txn, shape, written, ttlMs)
    const rest = written === writes ? mode : "replace"
    const { isDirect } = writer
    await writeMany(txn, target, written, { isDirect, readsRows: readsRows(rest, target) }, (store, row) =>
      putRow(writer, store, shape, rest, row, ttlMs)
    )
  }
