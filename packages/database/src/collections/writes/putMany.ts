/**
 * `put` and `insert`, for one row and for many. A call validates and encodes its values at once, and then queues a
 * body that writes them in a transaction.
 */

import type { KeyPart } from "../../format/key.ts"
import { freshIn } from "../../schemas/unknownFields/rewritten.ts"
import type { PutOptions } from "../contract/Table.ts"
import { packedKey } from "../keys/rowKeys.ts"
import { type PackedRow, PackedRows } from "../rows/PackedRows.ts"
import { writeMany } from "../rows/writeMany.ts"
import { collectRows } from "./collectRows.ts"
import { encodeRows } from "./encodeRows.ts"
import { areFinal, finalRows } from "./finalRows.ts"
import { insertRow, insertRows } from "./insertRow.ts"
import { putRow, readsRows } from "./putRow.ts"
import { overwriting, type Putting, type PutValue, putValue } from "./putValue.ts"
import type { Body, Mode, RowWriter } from "./RowWriter.ts"
import { ttlOf } from "./rowExpiry.ts"

type Key = ReadonlyArray<KeyPart>

/** This function is not async, because a burst of writes would hold a suspended function for each waiting call. */
export const putOne = (
  writer: RowWriter,
  call: "put" | "insert",
  key: Key,
  value: unknown,
  options: PutOptions | undefined
): Promise<void> => {
  try {
    const { definition } = writer
    const collection = definition.name
    const ttlMs = ttlOf(collection, options)
    const packed = packedKey(writer.rows, definition, key)
    const how = puttingOf(writer, call, options)
    const encoding = writer.withSchema(() => putValue(writer, how, value, { collection, key }))
    if (!(encoding instanceof Promise))
      return writer.write(packed, bodyForOne(writer, how.mode, packed, ttlMs, encoding))
    const checking = encoding.then((encoded) => bodyForOne(writer, how.mode, packed, ttlMs, encoded))
    return writer.writeChecked(packed, checking)
  } catch (error) {
    return Promise.reject(error)
  }
}

const puttingOf = ({ definition, wait }: RowWriter, call: "put" | "insert", options?: PutOptions): Putting => {
  const fresh = freshIn(definition.name, options)
  return { mode: call === "put" ? overwriting(definition.schema, fresh) : call, fresh, wait }
}

const bodyForOne =
  (
    writer: RowWriter,
    mode: Mode,
    packed: Uint8Array,
    ttlMs: number | undefined,
    { encoded, withBase }: PutValue
  ): Body<void> =>
  (txn, shape) => {
    const row = { packed, encoded, withBase }
    const put = (final: PackedRow, rest: Mode): Promise<void> =>
      mode === "insert" ? insertRow(writer, txn, shape, final, ttlMs) : putRow(writer, txn, shape, rest, final, ttlMs)
    if (areFinal(writer.definition, shape) && !withBase) return put(row, mode)
    return finalRows(writer, txn, shape, [row], mode).then(([final = row]) => put(final, "replace"))
  }

export const putMany = async (
  writer: RowWriter,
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
const writeAll = (writer: RowWriter, mode: Mode, ttlMs: number | undefined, writes: PackedRows): Promise<void> =>
  writer.write(() => writes.keys(), bodyForMany(writer, mode, ttlMs, writes))

const bodyForMany =
  (writer: RowWriter, mode: Mode, ttlMs: number | undefined, writes: PackedRows): Body<void> =>
  async (txn, shape) => {
    const { target } = shape
    const written =
      areFinal(writer.definition, shape) && writes.withBases.size === 0
        ? writes
        : PackedRows.from(await finalRows(writer, txn, shape, writes.slice(), mode))
    if (mode === "insert") return insertRows(writer, txn, shape, written, ttlMs)
    const rest = written === writes ? mode : "replace"
    const { isOwn } = writer
    await writeMany(txn, target, written, { isOwn, readsRows: readsRows(rest, target) }, (store, row) =>
      putRow(writer, store, shape, rest, row, ttlMs)
    )
  }
