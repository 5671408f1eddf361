/**
 * Keeps a schema from transforming a stored value a second time. A program usually reads the schema's output and writes
 * it back as input, as in `{ ...row, stock: 2 }`. With a transform from euros to cents, a stored 500 would then become
 * 50,000. So the parts that equal the stored value, the base, are kept. This module is used only for values that their
 * schema has changed.
 */

import { shownPath } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { type Base, copyWithBases } from "../bases.ts"
import { isEqual } from "../compare.ts"
import { hasParts, leavesNotIn, leavesOf, nameOfLeaf, partAt } from "../leaves.ts"
import { passingFields } from "../libraries.ts"
import { anything, type Option, variantsOf } from "../Outline.ts"
import { type Pair, paired } from "../Pair.ts"
import { tried } from "../Part.ts"
import type { Schema } from "../parts.ts"
import { transformsOf } from "../quickChecks.ts"
import { outputOf, type Run } from "../runs.ts"
import { awaited, type Steps } from "../steps.ts"
import { inDoubt, type Path, pathOf } from "../validated.ts"
import { isFields } from "../withDefaults.ts"
import { type Evidence, Merge, type Mixed } from "./Merge.ts"

interface Write {
  readonly schema: Schema
  readonly row: Base
  readonly given: unknown
  /** The given value without its unknown parts. `before` is the stored value without its unknown parts. */
  readonly input: unknown
  readonly before: unknown
  readonly run: Run
  /**
   * True if a transform gets a whole object or array. If `isOpaque` is true, the outline does not show where that
   * transform is.
   */
  readonly computes: boolean
  readonly isOpaque: boolean
  readonly isPut: boolean
  readonly fresh: ReadonlyArray<string>
  readonly passed: ReadonlySet<unknown> | undefined
  readonly onKept: ((path: Path) => void) | undefined
  readonly details: CollectionErrorDetails
}

export function* transformedOnce(write: Write): Steps<unknown> {
  const { computes, details, given, isPut, onKept, row, run } = write
  const changed = new Set(leavesNotIn(write.input, run.output).map(nameOfLeaf))
  const pair = paired(given, row, (_, part) => leavesOf(part).filter((leaf) => changed.has(nameOfLeaf(leaf))))
  const rules = { ...write, isRenewed: (part: unknown) => isPut && isTimeOf(run, part) }
  let merge = new Merge(pair, run.output, rules)
  if (computes && merge.kept.length > 0) {
    const evidence = yield* evidenceFor(write, merge.kept)
    merge = new Merge(pair, run.output, rules, evidence)
    for (const [name, path] of new Map(merge.random.map((one) => [one.at(-1), one]))) {
      const output = yield* outputOf(write.schema, withPartsOf(undefined, [path], write.input))
      if (path.reduce(partAt, output) === undefined) evidence.converted.add(name)
    }
    if (evidence.converted.size > 0) merge = new Merge(pair, run.output, rules, evidence)
    for (const object of merge.mixed) merge.unclear ??= yield* miscomputed(write, object)
  }
  if (merge.kept.length === 0) return run.output
  if (merge.unclear !== undefined) {
    // Suggest `patch` only where it helps. A patch passes stored values on unchanged only for top-level fields, and
    // cannot restore a lost input.
    const canPatch = write.fresh.length === 0 && !write.passed && merge.unclear.length === 1
    const orPatch = canPatch && merge.kept.every(([name]) => pair.parts.has(name)) ? ", or use patch" : ""
    const problem = `is already transformed. Pass the original input for such fields${orPatch}. If the whole value is new input, use put with { fresh: true }`
    const failure = `cannot recompute ${shownPath(merge.unclear) || "the value"}: `
    throw inDoubt(merge.kept[0] ?? [], problem, details, failure)
  }
  for (const path of merge.kept) onKept?.(fieldsOn(pair, path))
  return merge.value
}

/**
 * Verifies a merged object: runs the object's transform with the kept fields as they will be stored. Returns the path
 * of a field that the transform then computes differently.
 */
function* miscomputed(write: Write, object: Mixed): Steps<Path | undefined> {
  const { given, merged, output, pair, path, stored } = object
  const isRow = path.length === 0
  const names = [...object.names].filter((name) => transformsOf(pair.parts.get(name)?.outline ?? anything) !== "none")
  if (!isFields(given) || names.length === 0 || (!isRow && isEqual(given, stored))) return undefined
  const part = variantsOf(pair.outline, given).map((one: Option) => one.part)[0]
  const passingOf = (all: Array<unknown>) => awaited(passingFields(write.row.source.schema, new Set(all), part))
  const passing = yield* passingOf(isRow ? [...(write.passed ?? []), ...names] : names)
  const [input, paths] = [path.reduce(partAt, write.input) ?? given, names.map((name) => [name])]
  const exact = yield* outputOf(passing, withPartsOf(merged, paths, input))
  const differs = (name: unknown, a: unknown, b: unknown) => !isEqual(partAt(a, name), partAt(b, name))
  if (!isFields(exact) || names.some((name) => differs(name, exact, merged))) return undefined
  // Run these after `exact`, so that a timestamp which differs in `exact` also differs here, and is not reported.
  const earlier = yield* outputOf(passing, isRow ? write.before : stored)
  const last = yield* outputOf(isRow ? write.schema : yield* passingOf([]), input)
  const wrong = Object.keys({ ...Object(merged), ...exact })
    .filter((name) => differs(name, exact, merged) && !differs(name, last, output))
    .find((name) => differs(name, exact, output) || (!isRow && !earlier) || !differs(name, earlier, stored))
  return wrong === undefined ? undefined : [...path, wrong]
}

/** Returns a copy of `value` in which the parts at these paths are taken from `source`. */
const withPartsOf = (source: unknown, paths: ReadonlyArray<Path>, value: unknown): unknown => {
  const copy = copyWithBases(value)
  for (const path of paths) {
    const [parent, name, part] = [path.slice(0, -1).reduce(partAt, copy), path.at(-1), path.reduce(partAt, source)]
    // Do not modify an instance of a class. It was not copied, so it still belongs to the program.
    if (name === undefined || !hasParts(parent) || parent === path.slice(0, -1).reduce(partAt, value)) continue
    if (part === undefined) Reflect.deleteProperty(parent, String(name))
    else Reflect.set(parent, String(name), part)
  }
  return copy
}

/**
 * Returns the path with only its field names. Array indexes and the keys of records are removed, because they are data.
 */
const fieldsOn = (pair: Pair | undefined, [step, ...rest]: Path): Path => {
  if (pair === undefined || step === undefined) return []
  const isField =
    !pair.parts.has(step) || pair.outline().some((one) => one.type === "object" && one.fields.has(String(step)))
  return [...(isField ? [step] : []), ...fieldsOn(pair.parts.get(step), rest)]
}

/**
 * Returns whether the value is a time within the schema's run. The time can be a date, an ISO string, or Unix
 * milliseconds or seconds.
 */
const isTimeOf = ({ spanMs: [from, to] }: Run, value: unknown): boolean => {
  const isWithin = (ms: number) => from <= ms && ms <= to
  if (value instanceof Date) return isWithin(value.getTime())
  if (typeof value === "string") return value[10] === "T" && isWithin(Date.parse(value))
  return typeof value === "number" && (isWithin(value) || (Math.floor(from / 1000) <= value && value <= to / 1000))
}

/** Returns whether the given field repeats a value of the stored field, and the schema has changed that value. */
export const repeatsStored = (name: string, stored: unknown, given: unknown, output: unknown): boolean => {
  const before = new Set(leavesOf(partAt(stored, name)))
  return leavesNotIn(partAt(given, name), partAt(output, name)).some((leaf) => before.has(leaf))
}

function* evidenceFor({ before, fresh, input, run, schema }: Write, kept: Array<Path>): Steps<Evidence> {
  const earlier = copyWithBases(before)
  // A fresh field that repeats the stored value is still transformed, and so changes the row. Give the earlier value a
  // different input for that field, so that the two runs differ in it.
  for (const name of fresh) {
    if (isFields(earlier) && repeatsStored(name, before, input, run.output)) earlier[name] = partAt(run.output, name)
  }
  const result = yield* awaited(tried(schema, copyWithBases(earlier)))
  const lost = Array.from(result?.issues ?? [], pathOf)
  const again = result?.issues ? yield* outputOf(schema, withPartsOf(input, lost, earlier)) : result?.value
  const inputs = kept.filter((path) => path.reduce(partAt, input) !== undefined)
  const shifted = inputs.length === 0 ? undefined : yield* outputOf(schema, withPartsOf(run.output, inputs, input))
  // Run this last, so that a timestamp which differs in `again` also differs here, and is recognized as random.
  const second = (yield* outputOf(schema, input)) ?? run.output
  return { again, second, shifted, converted: new Set(), hasNewInput: result?.issues !== undefined }
}

/**
 * Adds advice to an error about an unchanged stored field. A schema may refuse its own output, such as a hash that is
 * longer than any allowed password. Other errors are returned unchanged.
 */
export const explainUnchangedFieldError = (
  error: CollectionError,
  stored: unknown,
  given: unknown,
  fresh: ReadonlyArray<unknown>,
  details: CollectionErrorDetails
): CollectionError => {
  const { issues, message, reason } = error
  const unchanged = Array.from(issues, pathOf).find((path) => {
    const part = path.length === 0 || fresh.includes(path[0]) ? undefined : path.reduce(partAt, stored)
    return part !== undefined && isEqual(part, path.reduce(partAt, given))
  })
  if (unchanged === undefined) return error
  const { length: start } = new CollectionError(reason, "", details).message
  const field = shownPath(unchanged)
  const way = `${field} is unchanged from the stored row, but the schema validates it as input. If a transform produced it, pass the original input again, or let the schema accept its own output`
  return new CollectionError(reason, `${message.slice(start).trimStart()}. ${way}`, { ...details, field, issues })
}
