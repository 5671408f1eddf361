/**
 * The one rule for writing a value that the program has made from a stored one: what it passes on unchanged stays unchanged.
 * Unknowns.ts keeps what another version of the program has stored, and transformedOnce.ts what a transform has made.
 */

import { copyOf } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual, orElse, ownCopyOf } from "./compare.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import type { Outline } from "./Outline.ts"
import { withBorrowed } from "./origins.ts"
import { mayTransform, type Schema } from "./parts.ts"
import { transformsOf } from "./quickChecks.ts"
import { awaited, run, type Steps } from "./steps.ts"
import { type Rewritten, transformedOnce } from "./transformedOnce.ts"
import { knownPartOf, Unknowns } from "./Unknowns.ts"
import { inDoubt, type Path } from "./validated.ts"
import { tried } from "./withDefaults.ts"

/** How many samples are tried in the place of an unknown value. A check of the whole row can refuse some. */
const samplesMax = 8

/** The new value of an `update`. It also inherits the unknown fields that `change` leaves out. */
export const updatedKeepingUnknowns = async (
  schema: Schema,
  stored: unknown,
  change: (value: never) => unknown,
  details: CollectionErrorDetails
): Promise<unknown> => (await run(rewritten(schema, stored, change, true, details))).value

/** The fields in `fresh` are new input, also where they equal the stored value. */
export function* rewritten(
  schema: Schema,
  stored: unknown,
  change: (value: never) => unknown,
  inherits: boolean,
  details: CollectionErrorDetails,
  fresh: ReadonlyArray<string> = []
): Steps<Rewritten> {
  const outline = inputOutlineOf(schema) ?? outlineOfOutput(yield* outputOf(schema, stored))
  const unknowns = new Unknowns(outline, stored)
  const given = change((!unknowns.isEmpty ? unknowns.copy() : mayTransform(schema) ? copyOf(stored) : stored) as never)
  const { base, isBelowTransform } = yield* withBorrowed(outline, given, stored)
  const result = yield* checked(
    schema,
    base === stored ? unknowns : new Unknowns(outline, base),
    given,
    inherits,
    details,
    fresh
  )
  if (!isBelowTransform || result.kept === undefined) return result
  throw inDoubt(
    result.kept,
    "was read from another row, and the schema would compute other fields after changing it again. Give the schema's input for it",
    details
  )
}

function* checked(
  schema: Schema,
  unknowns: Unknowns,
  given: unknown,
  inherits: boolean,
  details: CollectionErrorDetails,
  fresh: ReadonlyArray<string>
): Steps<Rewritten> {
  const { outline, stored } = unknowns
  const isOpaque = inputOutlineOf(schema) === undefined
  const mayReorder = isOpaque || transformsOf(outline) === "containers"
  // The stored value is no input if a transform changes a type, and the given one may not lead to the field any more.
  for (const value of mayReorder ? [stored, given] : []) yield* leaveOutComputed(schema, outline, unknowns, value)
  const rules = { fresh, mayReorder, renewsTimes: !inherits }
  if (unknowns.isEmpty) return yield* transformedOnce(schema, stored, given, rules, details)

  let doubt: CollectionError | undefined
  const onDoubt = (path: Path, problem: string): never => {
    doubt = inDoubt(path, problem, details)
    throw doubt
  }
  function* attempt(samples: number | undefined): Steps<Rewritten> {
    let kept: Path | undefined
    const splitting = { attempt: samples, inherits, isOpaque, onDoubt, onKept: () => {} }
    const { input, restore } = unknowns.split(given, {
      ...splitting,
      onKept: (path) => {
        kept ??= path
      }
    })
    const before = mayTransform(schema) ? unknowns.split(stored, splitting).input : stored
    // A transform may change its input in place, and it is needed again.
    const output = yield* transformedOnce(
      schema,
      before,
      mayTransform(schema) ? ownCopyOf(input) : input,
      rules,
      details
    )
    return { value: restore(output.value), kept: kept ?? output.kept }
  }
  function* trial(samples: number): Steps<Rewritten | undefined> {
    try {
      return yield* attempt(samples)
    } catch (error) {
      // The last attempt, without samples, says what is wrong.
      if (error === doubt || !(error instanceof CollectionError)) throw error
      return undefined
    }
  }
  const accepted: Array<Rewritten> = []
  for (let samples = 0; unknowns.hasValues && samples < samplesMax; samples++) {
    const result = yield* trial(samples)
    if (result !== undefined && accepted.push(result) === (mayTransform(schema) ? 2 : 1)) break
  }
  // A field that the schema computes from a sample would be wrong. Two samples give different results then. So does a transform that
  // uses chance, but that one does so with the same sample too.
  const [first, second = first] = accepted
  if (first === undefined) return yield* attempt(undefined)
  return isEqual(first, second) || !isEqual(first, (yield* trial(0)) ?? first) ? first : yield* attempt(undefined)
}

export function* outputOf(schema: Schema, value: unknown): Steps<unknown> {
  const result = yield* awaited(
    tried(
      schema,
      orElse(() => copyOf(value), value)
    )
  )
  return result?.issues === undefined ? result?.value : undefined
}

/** A field that the schema adds to its output is not in the outline of its input, but it is known. */
function* leaveOutComputed(schema: Schema, outline: Outline, unknowns: Unknowns, value: unknown): Steps<void> {
  if (unknowns.fields.size === 0) return
  const known = orElse(() => knownPartOf(outline, value), value)
  const computed = new Unknowns(outline, yield* outputOf(schema, known))
  for (const name of computed.fields.keys()) unknowns.fields.delete(name)
}
