/** The new value of an `update`, with all that another version of the program has stored in the row; see Unknowns.ts. */

import { copyOf } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual, orElse } from "./compare.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import type { Outline } from "./Outline.ts"
import { mayTransform, type Schema } from "./parts.ts"
import { Unknowns } from "./Unknowns.ts"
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
  if (unknowns.fields.size > 0 && mayTransform(schema)) await leaveOutComputed(schema, outline, unknowns)
  if (unknowns.fields.size === 0 && !unknowns.hasValues) return updated(schema, stored, change, details)

  const given = change(unknowns.copy() as never)
  const attempt = async (samples: number | undefined): Promise<unknown> => {
    const { input, restore } = unknowns.split(given, samples)
    const before = unknowns.split(stored, samples).input
    // A transform may change its input in place, and `restore` looks at it.
    const own = mayTransform(schema) ? orElse(() => copyOf(input), input) : input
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
  // A field that the schema computes from a sample would be wrong. Two samples give different results then.
  const [first, second = first] = accepted
  if (first === undefined) return attempt(undefined)
  return isEqual(first, second) || !isEqual(first, await attempt(0).catch(() => first)) ? first : attempt(undefined)
}

const outputOf = async (schema: Schema, value: unknown): Promise<unknown> => {
  const result = await tried(schema, copyOf(value))
  return result?.issues === undefined ? result?.value : undefined
}

/** A field that the schema adds to its output is not in the outline of its input, but it is known. */
const leaveOutComputed = async (schema: Schema, outline: Outline, unknowns: Unknowns): Promise<void> => {
  const computed = new Unknowns(outline, await outputOf(schema, unknowns.known()))
  for (const name of computed.fields.keys()) unknowns.fields.delete(name)
}
