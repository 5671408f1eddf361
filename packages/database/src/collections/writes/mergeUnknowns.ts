/**
 * The rare case of a `put`: its value or the stored row has parts that the schema does not know, because another
 * version of the program has written them. Such a value is merged with the stored row inside the transaction. Until
 * then the write keeps a copy, because the program can change its value.
 */

import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { unpackKey } from "../../format/key.ts"
import { join, type Row } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { knownTreeOf } from "../../schemas/libraries/treeOf.ts"
import { isFields } from "../../schemas/structure/Fields.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import { declaredPartOf, returned } from "../../schemas/unknownFields/hidden.ts"
import { mayHaveUnknowns } from "../../schemas/unknownFields/quickChecks.ts"
import { mayHoldStored, writtenOver } from "../../schemas/unknownFields/rewritten.ts"
import { withoutSurplus } from "../../schemas/validation/declaredNames.ts"
import { awaited, run, type Steps } from "../../schemas/validation/steps.ts"
import { validatedNow } from "../../schemas/validation/validated.ts"
import { baseOf, withBaseOf } from "../../schemas/values/bases.ts"
import { isEqual, orElse } from "../../schemas/values/compare.ts"
import { takenCopyOf } from "../../schemas/values/copies.ts"
import { objectsIn } from "../../schemas/values/leaves.ts"
import type { PackedRow, PutValue } from "../rows/PackedRows.ts"
import { uncheckedValue } from "../rows/readValue.ts"
import { isMoved, refuseHidden } from "./movedRows.ts"
import type { RowEncoder } from "./RowEncoder.ts"

interface Unknowns {
  /** The value without its surplus: the undeclared top-level fields, which can be large, and are rarely stored. */
  readonly declared: unknown
  /** A deep copy of `declared`. Undefined if no part of it can come from a stored row. */
  readonly declaredCopy: unknown
}

/** Returns undefined if the value can be validated and encoded without the stored row. */
export const unknownsOf = (schema: Schema, value: unknown, isInsert: boolean): Unknowns | undefined => {
  const declared = withoutSurplus(schema, value)
  const declaredCopy = mayHoldStored(schema, declared) ? takenCopyOf(declared) : undefined
  const hasUnknowns = isInsert ? hasReadParts(declaredCopy) : declaredCopy !== undefined || !Object.is(declared, value)
  return hasUnknowns ? { declared, declaredCopy } : undefined
}

/** Whether an object in the value was returned by a read. */
const hasReadParts = (value: unknown): boolean => [...objectsIn(value)].some(baseOf)

interface Put extends Pick<RowEncoder, "definition"> {
  readonly details: CollectionErrorDetails
  readonly encode: (output: unknown) => Uint8Array
  readonly isInsert: boolean
  /** True if the write keeps what the schema does not know of the stored row. */
  readonly keepsUnknowns: boolean
}

/** Validates the value, and decides how much of it must be kept for the merge. */
export function* checkedWithUnknowns(put: Put, value: unknown, { declared, declaredCopy }: Unknowns): Steps<PutValue> {
  const { schema } = put.definition
  // The surplus is not copied yet, because a schema that does not strip it usually refuses it.
  const withSurplus = isFields(value)
    ? withBaseOf(value, { ...value, ...Object(declaredCopy ?? takenCopyOf(declared)) })
    : declaredCopy
  let output: unknown
  let asInput: unknown
  try {
    const result = yield* awaited(validatedNow(schema, value, put.details, (...both) => both))
    output = result[0]
    asInput = result[1]
  } catch (error) {
    // The schema may refuse only what the stored row has too, so the refusal waits until that row has been read.
    if (!(error instanceof CollectionError) || withSurplus === undefined) throw error
  }
  const isSurplusStripped = output !== undefined && Object.is(withoutSurplus(schema, output), output)
  if (!isSurplusStripped) return yield* toBeMerged(put, takenCopyOf(withSurplus) ?? withSurplus, output)
  if (hasNestedUnknowns(schema, declaredCopy, output)) return yield* toBeMerged(put, declaredCopy, output)
  return encodedPut(put, output, asInput)
}

/**
 * Encodes an output that has no unknown parts. If the stored row has some, the schema runs again on the output. That is
 * impossible for a converted field, so such a put retains `asInput`.
 */
export const encodedPut = (put: Put, output: unknown, asInput: unknown): PutValue => {
  const encoded = put.encode(output)
  if (asInput === undefined || !put.keepsUnknowns) return { output, encoded }
  const retained = declaredPartOf(put.definition.schema, asInput)
  return { output, encoded, retained, merge: mergeIfUnknowns(put, retained, encoded) }
}

const mergeIfUnknowns =
  (put: Put, retained: unknown, encoded: Uint8Array) =>
  async (stored: unknown): Promise<Uint8Array> =>
    stored !== undefined && mayHaveUnknowns(put.definition.schema, stored) ? mergeOf(put, retained)(stored) : encoded

/** An unknown library shows unknown parts only by removing them. If it has not, it need not run again in the write. */
const hasNestedUnknowns = (schema: Schema, input: unknown, output: unknown): boolean =>
  input !== undefined && (knownTreeOf(schema) !== undefined || !isEqual(input, output) || hasReadParts(input))

const noBytes = new Uint8Array()

/** Leaves the result to `merge`, which gets the stored row. An insert has no such row, and is merged at once. */
function* toBeMerged(put: Put, retained: unknown, output: unknown): Steps<PutValue> {
  const { definition, details, encode } = put
  if (put.isInsert) {
    const result = yield* writtenOver(definition, undefined, retained, details)
    return { output: result, encoded: encode(result) }
  }
  const encoded = orElse(() => encode(output ?? retained), noBytes)
  return { output: output ?? retained, encoded, retained, merge: mergeOf(put, retained) }
}

/** A separate function, because its closure lives until the commit, and must retain nothing else of the value. */
const mergeOf =
  ({ definition, details, encode }: Put, retained: unknown) =>
  async (stored: unknown): Promise<Uint8Array> => {
    // A row that was read at another key is another row, so it need not keep the nested fields of the stored one.
    const isOtherRow = isMoved(definition, retained, details)
    if (isOtherRow) refuseHidden([await returned(definition, stored)], details)
    const input = takenCopyOf(retained) ?? retained
    return encode(await run(writtenOver(definition, isOtherRow ? undefined : stored, input, details)))
  }

/** Returns the encoded value that a put stores over the row `previous`. */
export const encodedOver = async (
  writer: RowEncoder,
  row: PackedRow,
  previous: Row | undefined
): Promise<Uint8Array> => {
  const { definition, encode, rows } = writer
  const { encoded, packed, merge } = row
  const key = join(rows, packed)
  let stored: unknown
  try {
    stored = previous && (await uncheckedValue(definition, previous, key, writer.access.shapes))
  } catch (error) {
    // A put may replace a row whose migration fails.
    if (!(error instanceof CollectionError && error.reason === "invalid-value")) throw error
  }
  if (merge !== undefined) return merge(stored)
  if (stored === undefined || !mayHaveUnknowns(definition.schema, stored)) return encoded
  const details = { collection: definition.name, key: unpackKey(packed, definition.keyTypes) }
  // The output becomes the input here, and a strict object would refuse its computed fields.
  const input = declaredPartOf(definition.schema, decodeValue(encoded))
  return encode(await run(writtenOver(definition, stored, input, details)), details)
}
