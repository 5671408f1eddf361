/**
 * The rule for writes: the result is the schema's output, with the unknown parts of the base (unknownParts.ts), and with those parts of
 * the base that the schema would change again (selfChanging/). It depends on the arguments, and on the bases that their objects carry (bases.ts).
 */

import { expandsBeyond, shown } from "@reefkv/format/internal"
import { type CollectionErrorDetails, errorIn } from "../common/errors.ts"
import { baseOf, copyWithBases, type Source, takenCopyOf } from "./bases.ts"
import { isEqual, orElse } from "./compare.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import { nameOfLeaf } from "./leaves.ts"
import { passingFields } from "./libraries.ts"
import { paired } from "./Pair.ts"
import { isUnchecked, mayTransform, type Schema } from "./parts.ts"
import { needsBase, transformsOf, unknownsCheckOf, unknownsIn } from "./quickChecks.ts"
import { changesNothing, outputOf, type Run, runOf } from "./runs.ts"
import { explainIndexError, transformedOnce } from "./selfChanging/transformedOnce.ts"
import { awaited, type Steps } from "./steps.ts"
import { split } from "./unknownParts.ts"
import { type Path, validatedNow } from "./validated.ts"

export type OnUnknowns = (given: unknown, atKey: unknown) => void

export interface Rules {
  /** A put leaves out the unknown fields that it does not name, and renews the times that transforms set. */
  readonly isPut: boolean
  /** The fields that are transformed even if they equal the base, or true for the whole value. */
  readonly fresh?: ReadonlyArray<string> | true | undefined
  /** Gets the path of each part that stays although the schema would change it. */
  readonly onKept?: ((path: Path) => void) | undefined
  /** Gets a copy of the value if it or the stored one has unknown parts, so that the write can look for dropped fields. */
  readonly onUnknowns?: OnUnknowns | undefined
  /** The schema has already been run on the value. */
  readonly first?: Run
  /** The fields that the schema is to take as they are. */
  readonly passed?: ReadonlySet<unknown> | undefined
}

interface Attempt {
  readonly attempt: number | undefined
  readonly value: unknown
  /** The schema's own output, if its input had a sample. */
  readonly sampled: unknown
}

/** How many samples are tried in the place of an unknown value. A check of the whole row can refuse some. */
const samplesMax = 8

/** Works like `takenCopyOf`, but is also undefined if no base can matter for a `put` or a `send` of the value. */
export const inputFor = (schema: Schema, value: unknown): unknown =>
  isUnchecked(schema)
    ? undefined
    : orElse(() => (!expandsBeyond(value) && needsBase(schema, value) ? copyWithBases(value) : undefined), undefined)

export const freshIn = (name: string, options: { readonly fresh?: boolean } | undefined): boolean | undefined => {
  const fresh = options?.fresh
  if (fresh === undefined || typeof fresh === "boolean") return fresh
  throw errorIn(name, `fresh must be true or false, got ${shown(fresh)}`)
}

/** `atKey` is the stored value, or undefined. Neither it nor `value` is changed. */
export function* rewritten(
  source: Source,
  atKey: unknown,
  value: unknown,
  rules: Rules,
  details: CollectionErrorDetails
): Steps<unknown> {
  const { first, fresh = [], isPut, onKept, passed } = rules
  const schema = passed === undefined ? source.schema : yield* awaited(passingFields(source.schema, passed))
  const given = takenCopyOf(value)
  if (given === undefined) return yield* awaited(validatedNow(schema, value, details, (output) => output))
  const stored = baseOf(given)?.source.schema === source.schema ? baseOf(given)?.stored : atKey
  const declared = inputOutlineOf(source.schema)
  const outline = declared ?? outlineOfOutput(yield* outputOf(schema, stored))
  const isOpaque = declared === undefined
  const computes = isOpaque || transformsOf(outline) === "containers"
  const row = { source, stored, outline }
  // Most writes meet no unknown part.
  const hasUnknowns = unknownsCheckOf(outline)
  const pair = hasUnknowns(stored) || hasUnknowns(given) ? paired(given, row) : undefined
  if (pair !== undefined || (atKey !== stored && (isOpaque || hasUnknowns(atKey)))) rules.onUnknowns?.(given, atKey)
  const keeps = fresh !== true && mayTransform(source.schema)
  if (pair === undefined && !keeps) {
    const { output, refusal } = first ?? (yield* runOf(schema, given, details))
    if (refusal !== undefined) throw refusal
    return output
  }

  /** Undefined if the schema refuses an input with samples. */
  function* attemptWith(attempt: number | undefined): Steps<Attempt | undefined> {
    const computed = new Set<string>()
    const how = { attempt, computed, details, inherits: !isPut, isMade: isOpaque, passed, target: source.name }
    const before = computes && pair ? (split(paired(stored, row), how)?.input ?? stored) : stored
    if (before !== stored)
      for (const leaf of unknownsIn(outline, yield* outputOf(schema, before))) computed.add(nameOfLeaf(leaf))
    const parts = pair && split(pair, how)
    const input = parts === undefined ? given : parts.input
    const hasSample = parts?.hasSample === true
    const run = parts === undefined && first !== undefined ? first : yield* runOf(schema, copyWithBases(input), details)
    if (run.refusal !== undefined) {
      if (hasSample) return undefined
      throw keeps ? explainIndexError(run.refusal, stored, given, fresh, details) : run.refusal
    }
    const write = { computes, details, given, isOpaque, isPut, onKept, passed, row, schema }
    const output =
      keeps && !changesNothing(computes ? given : input, run.output)
        ? yield* transformedOnce({ ...write, before, fresh, input, run })
        : run.output
    return {
      value: parts === undefined ? output : parts.restore(output),
      attempt,
      sampled: hasSample ? parts.restore(run.output) : undefined
    }
  }

  const accepted: Array<Attempt> = []
  for (let attempt = 0; attempt < samplesMax && accepted.length < (computes ? 2 : 1); attempt++) {
    const result = yield* attemptWith(attempt)
    if (result === undefined) continue
    if (result.sampled === undefined) return result.value
    accepted.push(result)
  }
  // A field that the schema computes from a sample would be wrong. Two samples give different results then. So does a transform that
  // uses chance, but that one does so with the same sample too.
  const [one, other = one] = accepted
  const isSound =
    one && (isEqual(one.sampled, other?.sampled) || !isEqual(one.sampled, (yield* attemptWith(one.attempt))?.sampled))
  return (isSound ? one : yield* attemptWith(undefined))?.value
}
