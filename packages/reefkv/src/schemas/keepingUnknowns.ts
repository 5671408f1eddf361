/** The new value of an `update`, with all that another version of the program has stored in the row; see Unknowns.ts. */

import { copyOf } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual, orElse } from "./compare.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import type { Outline } from "./Outline.ts"
import { mayTransform, type Schema } from "./parts.ts"
import { knownPartOf, Unknowns } from "./Unknowns.ts"
import { updated } from "./updated.ts"
import { tried } from "./withDefaults.ts"

/** How many samples are tried in the place of an unknown value. A check of the whole row can refuse some. */
const samplesMax = 8

export const updatedKeepingUnknowns = async (
  schema: Schema,
  stored: unknown,
  change: (value: never) => unknown,
  details: CollectionErrorDetails
): Promise<unknown> => {
  const outline = inputOutlineOf(schema) ?? outlineOfOutput(await outputOf(schema, stored))
  const unknowns = new Unknowns(outline, stored)
  if (unknowns.isEmpty) return updated(schema, stored, change, details)

  const given = change(unknowns.copy() as never)
  // The stored value is no input if a transform changes a type, and the given one may not lead to the field any more.
  for (const value of mayTransform(schema) ? [stored, given] : [])
    await leaveOutComputed(schema, outline, unknowns, value)
  if (unknowns.isEmpty) return updated(schema, stored, () => given, details)
  const attempt = async (samples: number | undefined): Promise<unknown> => {
    const { input, restore } = unknowns.split(given, samples)
    const before = unknowns.split(stored, samples).input
    // A transform may change its input in place, and it is needed again. A copy would not do for an instance of a class.
    const copy = mayTransform(schema) ? orElse(() => copyOf(input), input) : input
    const own = isEqual(copy, input) ? copy : input
    return restore(await updated(schema, before, () => own, details))
  }
  const accepted: Array<unknown> = []
  for (let samples = 0; unknowns.hasValues && samples < samplesMax; samples++) {
    try {
      accepted.push(await attempt(samples))
    } catch (error) {
      // The last attempt, without samples, says what is wrong.
      if (!(error instanceof CollectionError)) throw error
    }
    if (accepted.length === (mayTransform(schema) ? 2 : 1)) break
  }
  // A field that the schema computes from a sample would be wrong. Two samples give different results then. So does a transform that
  // uses chance, but that one does so with the same sample too.
  const [first, second = first] = accepted
  if (first === undefined) return attempt(undefined)
  return isEqual(first, second) || !isEqual(first, await attempt(0).catch(() => first)) ? first : attempt(undefined)
}

const outputOf = async (schema: Schema, value: unknown): Promise<unknown> => {
  const result = await tried(
    schema,
    orElse(() => copyOf(value), value)
  )
  return result?.issues === undefined ? result?.value : undefined
}

/** A field that the schema adds to its output is not in the outline of its input, but it is known. */
const leaveOutComputed = async (
  schema: Schema,
  outline: Outline,
  unknowns: Unknowns,
  value: unknown
): Promise<void> => {
  if (unknowns.fields.size === 0) return
  const computed = new Unknowns(
    outline,
    await outputOf(
      schema,
      orElse(() => knownPartOf(outline, value), value)
    )
  )
  for (const name of computed.fields.keys()) unknowns.fields.delete(name)
}
