/** The part of a `put` or `insert` that writes one encoded row in the transaction. */

import { CollectionError } from "../../errors/errors.ts"
import { unpackKey } from "../../format/key.ts"
import { decodeValue } from "../../format/values.ts"
import { mayHaveUnknowns } from "../../schemas/unknownFields/quickChecks.ts"
import { orElse } from "../../schemas/values/compare.ts"
import type { PackedRow } from "../rows/PackedRows.ts"
import { findRow, type RowStore } from "../rows/RowStore.ts"
import { needsPrevious, writeRow } from "../rows/writeRow.ts"
import type { Shape } from "../shapes/shapes.ts"
import type { Target } from "../shapes/Target.ts"
import { encodedOver } from "./mergeUnknowns.ts"
import type { Mode } from "./putValue.ts"
import type { RowEncoder } from "./RowEncoder.ts"
import { expiryIn } from "./rowExpiry.ts"

/**
 * Writes one row, which must already be in the written schema version; see inWrittenForm.ts. The mode "absent" means
 * that the transaction already knows that the key has no row.
 */
export const putRow = async (
  writer: RowEncoder,
  txn: RowStore,
  { target, version }: Shape,
  mode: Mode | "absent",
  row: PackedRow,
  ttlMs: number | undefined
): Promise<void> => {
  const { definition, rows } = writer
  const { name: collection, schema } = definition
  const { packed } = row
  const previous = mode !== "absent" && readsRows(mode, target) ? await findRow(txn, collection, packed) : undefined
  if (mode === "insert" && previous?.isExpired === false) {
    const key = unpackKey(packed, definition.keyTypes)
    throw new CollectionError("exists", "there is a row with this key", { collection, key })
  }
  const expiresMs = ttlMs === undefined ? Number.POSITIVE_INFINITY : await expiryIn(txn, rows, packed, ttlMs)
  const alive = mode === "put" && previous?.isExpired === false ? previous : undefined
  // Ignore decoding errors, because a put may replace a row whose value is damaged.
  const before = alive && orElse(() => decodeValue(alive.encoded), undefined)
  const mayKeep = before !== undefined && (alive?.version !== version || mayHaveUnknowns(schema, before))
  const encoded = mayKeep ? await encodedOver(writer, row, alive) : row.encoded
  const next = { encoded, expiresMs, version }
  await writeRow(txn, target, { packed, previous, next, decodedPrevious: before })
}

export const readsRows = (mode: Mode, target: Target): boolean => mode !== "replace" || needsPrevious(target)
