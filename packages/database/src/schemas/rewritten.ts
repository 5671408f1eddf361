/**
 * Computes the value that a write stores. The base of a write is the stored value that it replaces, or the value that
 * its objects had when they were read (bases.ts). The result is the schema's output, with two kinds of parts restored
 * from the base:
 *
 * - parts that the schema does not know (unknownParts.ts);
 * - unchanged parts that the schema would transform a second time (selfChanging/).
 *
 * The result depends only on the arguments, and on the bases that their objects carry.
 */

import { expandsBeyond, shown } from "@reefkv/format/internal"
import { type CollectionErrorDetails, errorIn } from "../errors/errors.ts"
import { baseOf, copyWithBases, type Source, takenCopyOf } from "./bases.ts"
import { isEqual, orElse } from "./compare.ts"
import { inputOutlineOf, outlineOfOutput } from "./inputOutlineOf.ts"
import { nameOfLeaf } from "./leaves.ts"
import { passingFields } from "./libraries.ts"
import { paired } from "./Pair.ts"
import { isUnchecked, mayTransform, type Schema } from "./parts.ts"
import { needsBase, transformsOf, unknownsCheckOf, unknownsIn } from "./quickChecks.ts"
import { changesNothing, outputOf, type Run, runOf } from "./runs.ts"
import { explainUnchangedFieldError, transformedOnce } from "./selfChanging/transformedOnce.ts"
import { awaited, type Steps } from "./steps.ts"
import { split } from "./unknownParts.ts"
import { type Path, validatedNow } from "./validated.ts"

export type OnUnknowns = (given: unknown, atKey: unknown) => void

export interface Rules {
  /**
   * True for a `put`. A put drops the stored unknown fields that its value lacks, and takes the new current times that
   * transforms set.
   */
  readonly isPut: boolean
  /** The fields that are transformed even if they equal the base, or true for the whole value. */
  readonly fresh?: ReadonlyArray<string> | true | undefined
  /** Called with the path of each part that is kept although the schema would change it. */
  readonly onKept?: ((path: Path) => void) | undefined
  /**
   * Called with a copy of the value if the value or the stored value has unknown parts, so that the write can look for
   * dropped fields.
   */
  readonly onUnknowns?: OnUnknowns | undefined
  /** The result of the schema, if the caller has already run it on the value. */
  readonly first?: Run
  /** The fields that the schema must accept as they are, without validating or transforming them. */
  readonly passed?: ReadonlySet<unknown> | undefined
}

interface Attempt {
  readonly attempt: number | undefined
  readonly value: unknown
  /** The schema's own output, if its input contained a sample in place of an unknown value. */
  readonly sampled: unknown
}

/**
 * A value that the schema does not know, such as a new enum member, is replaced by a valid sample while the schema
 * runs. Up to this many samples are tried, because a check of the whole row can refuse some.
 */
const samplesMax = 8

/**
 * Returns a copy of the value, like `takenCopyOf`. Also returns undefined if a `put` or a `send` of the value cannot
 * depend on any base.
 */
export const inputFor = (schema: Schema, value: unknown): unknown =>
  isUnchecked(schema)
    ? undefined
    : orElse(() => (!expandsBeyond(value) && needsBase(schema, value) ? copyWithBases(value) : undefined), undefined)

export const freshIn = (name: string, options: { readonly fresh?: boolean } | undefined): boolean | undefined => {
  const fresh = options?.fresh
  if (fresh === undefined || typeof fresh === "boolean") return fresh
  throw errorIn(name, `fresh must be true or false, got ${shown(fresh)}`)
}

/**
 * Returns the value to store. `atKey` is the stored value under the row's key, or undefined. Neither `atKey` nor
 * `value` is changed.
 */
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
  // Skip the pairing unless there are unknown parts, which most writes do not have.
  const hasUnknowns = unknownsCheckOf(outline)
  const pair = hasUnknowns(stored) || hasUnknowns(given) ? paired(given, row) : undefined
  if (pair !== undefined || (atKey !== stored && (isOpaque || hasUnknowns(atKey)))) rules.onUnknowns?.(given, atKey)
  const keeps = fresh !== true && mayTransform(source.schema)
  if (pair === undefined && !keeps) {
    const { output, refusal } = first ?? (yield* runOf(schema, given, details))
    if (refusal !== undefined) throw refusal
    return output
  }

  /**
   * Runs the schema with the samples of this attempt. Returns undefined if the schema refuses an input that contains
   * samples.
   */
  function* attemptWith(attempt: number | undefined): Steps<Attempt | undefined> {
    const computed = new Set<string>()
    const how = { attempt, computed, details, inherits: !isPut, hasTransform: isOpaque, passed, target: source.name }
    const before = computes && pair ? (split(paired(stored, row), how)?.input ?? stored) : stored
    if (before !== stored)
      for (const leaf of unknownsIn(outline, yield* outputOf(schema, before))) computed.add(nameOfLeaf(leaf))
    const parts = pair && split(pair, how)
    const input = parts === undefined ? given : parts.input
    const hasSample = parts?.hasSample === true
    const run = parts === undefined && first !== undefined ? first : yield* runOf(schema, copyWithBases(input), details)
    if (run.refusal !== undefined) {
      if (hasSample) return undefined
      throw keeps ? explainUnchangedFieldError(run.refusal, stored, given, fresh, details) : run.refusal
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
  // Check that the result does not depend on the sample, because a field that is computed from a sample would be wrong.
  // Such a field differs between two samples. A random transform differs too, but it also differs between two runs with
  // the same sample.
  const [one, other = one] = accepted
  const isSound =
    one && (isEqual(one.sampled, other?.sampled) || !isEqual(one.sampled, (yield* attemptWith(one.attempt))?.sampled))
  return (isSound ? one : yield* attemptWith(undefined))?.value
}
