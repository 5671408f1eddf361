/**
 * Computes the value that a write stores: the schema's output, with the stored parts that the schema does not know
 * (unknownParts.ts). They come from the stored value that the write replaces, or from the value that its objects had when
 * they were read (../values/bases.ts). A write to a collection that would lose such a part is refused (droppedFields.ts).
 */

import { CollectionError, type CollectionErrorDetails, errorIn } from "../../errors/errors.ts"
import { expandsBeyond } from "../../format/expansion.ts"
import { shown } from "../../format/shown.ts"
import { knownTreeOf } from "../libraries/treeOf.ts"
import { treeOfValue } from "../structure/treeOfValue.ts"
import { pathOf, type Schema, tried } from "../tree/Schema.ts"
import { awaited, type Steps } from "../validation/steps.ts"
import { validatedNow } from "../validation/validated.ts"
import { baseOf, type Source } from "../values/bases.ts"
import { isEqual, orElse } from "../values/compare.ts"
import { deepCopyOf, takenCopyOf } from "../values/copies.ts"
import { nameOfLeaf } from "../values/leaves.ts"
import { convertedFieldsOf, skipping } from "./converted.ts"
import { refuseDropped } from "./droppedFields.ts"
import { declaredPartOf, lackedBy, outputOfStored, returned, undeclaredIn, withFieldsOf } from "./hidden.ts"
import { paired } from "./Pair.ts"
import { mayHaveUnknowns, transformsContainers, unknownsIn } from "./quickChecks.ts"
import { split } from "./unknownParts.ts"

interface Attempt {
  readonly value: unknown
  /** Selects the samples. Undefined if the schema's input had none. */
  readonly attempt: number | undefined
}

/**
 * A value that the schema does not know, such as a new enum member, is replaced by a valid sample while the schema
 * runs. Up to this many samples are tried, because a check of the whole row can refuse some.
 */
const samplesMax = 8

export const freshIn = (name: string, options: { readonly fresh?: boolean } | undefined): boolean | undefined => {
  const fresh = options?.fresh
  if (fresh === undefined || typeof fresh === "boolean") return fresh
  throw errorIn(name, `fresh must be true or false, got ${shown(fresh)}`)
}

/** Returns whether the program's value may hold stored parts that the schema does not know. */
export const mayHoldStored = (schema: Schema, value: unknown): boolean =>
  // A value that is too large or cannot be read is left for the validation to refuse.
  baseOf(value) !== undefined || orElse(() => !expandsBeyond(value) && mayHaveUnknowns(schema, value), false)

/** Works like `outputOfStored`, but skips the converted fields for which the schema refuses the row. */
function* outputAround(schema: Schema, stored: unknown): Steps<unknown> {
  const output = yield* awaited(outputOfStored(schema, stored))
  const converted = output === undefined ? convertedFieldsOf(schema, stored) : []
  if (converted.length === 0) return output
  const issues = (yield* awaited(tried(schema, declaredPartOf(schema, stored))))?.issues ?? []
  const refused = converted.filter((name) => issues.some((issue) => (pathOf(issue)[0] ?? name) === name))
  return yield* awaited(outputOfStored(yield* skipping(schema, refused), stored))
}

/** Returns the value that an update stores. `change` gets the stored value without its hidden fields, and may change it. */
export function* rewritten(
  schema: Schema,
  stored: unknown,
  change: (visible: unknown) => unknown,
  details: CollectionErrorDetails
): Steps<unknown> {
  const source = { schema, name: details.collection }
  const atKey = stored !== undefined && mayHaveUnknowns(schema, stored) ? stored : undefined
  const value = change(atKey === undefined ? stored : yield* awaited(returned(source, deepCopyOf(stored))))
  return yield* writtenOver(source, atKey, value, details)
}

/**
 * Returns the value to store. `atKey` is the stored row, or the message of the job that sends the value. Neither `atKey`
 * nor `value` is changed if the value has unknown parts.
 */
export function* writtenOver(
  source: Source,
  atKey: unknown,
  value: unknown,
  details: CollectionErrorDetails
): Steps<unknown> {
  const { name, schema } = source
  const validate = (input: unknown) => awaited(validatedNow(schema, input, details, (output) => output))
  const given = atKey !== undefined || mayHoldStored(schema, value) ? takenCopyOf(value) : undefined
  if (given === undefined) return yield* validate(value)
  const base = baseOf(given)
  const stored = base?.source.schema === schema ? base.stored : atKey
  const declared = knownTreeOf(schema)
  const computes = declared === undefined || transformsContainers(declared)
  const before = computes ? yield* outputAround(schema, stored) : undefined
  const node = declared ?? treeOfValue(before)
  const computed = new Set(unknownsIn(node, before).map(nameOfLeaf))
  const pair = paired(given, { source, stored, node })

  /** Runs the schema with the samples of this attempt. Returns undefined if the schema refuses an input with samples. */
  function* attemptWith(attempt: number | undefined): Steps<Attempt | undefined> {
    const how = { attempt, computed, details, inherits: name !== undefined, hasTransform: declared === undefined }
    const parts = split(pair, how)
    try {
      const output = yield* validate(deepCopyOf(parts === undefined ? given : parts.input))
      return { value: parts ? parts.restore(output) : output, attempt: parts?.hasSample ? attempt : undefined }
    } catch (error) {
      if (parts?.hasSample !== true || !(error instanceof CollectionError)) throw error
      return undefined
    }
  }

  const accepted: Array<Attempt> = []
  for (let attempt = 0; attempt < samplesMax && accepted.length < (computes ? 2 : 1); attempt++) {
    const one = yield* attemptWith(attempt)
    if (one !== undefined) accepted.push(one)
    if (one !== undefined && one.attempt === undefined) break
  }
  // A field that is computed from a sample would be wrong. Such a field differs between two samples. A time from the
  // clock can differ too, but also differs between two runs with the same sample.
  const [one, other = one] = accepted
  const isSound =
    one && (isEqual(one.value, other?.value) || !isEqual(one.value, (yield* attemptWith(one.attempt))?.value))
  let result = (isSound ? one : yield* attemptWith(undefined))?.value
  if (name === undefined) return result

  const hidden = yield* awaited(undeclaredIn(schema, atKey))
  result = withFieldsOf(result, atKey, lackedBy(schema, result, given, atKey, hidden))
  const isProtected = (leaf: string) => !computed.has(nameOfLeaf(leaf))
  refuseDropped({ node, stored: atKey, given, result, isProtected }, details)
  return result
}
