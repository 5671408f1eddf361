/**
 * No part of a schema may accept its own output and change it. Each write checks that by a second run. A row that is read
 * and written back then keeps its value, or is refused.
 *
 * A field that refuses its own output (conversions.ts) gets its input again, so that the second run tests the other fields.
 *
 * Only a reading of the clock may differ between two runs. A third run, on the input again, tells it from a conversion.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { pathOf, type Schema, tried } from "../tree/Schema.ts"
import { deepCopyOf, takenCopyOf } from "../values/copies.ts"
import { differenceOf, differencesOf } from "../values/differenceOf.ts"
import { valueAt, withPartsOf } from "../values/paths.ts"
import { conversionsAt } from "./conversions.ts"
import { withoutSurplus } from "./declaredNames.ts"
import { hasNearTime, isBetween, nowMs } from "./generated.ts"
import { awaited, type Steps } from "./steps.ts"

/** If the schema refuses its output, `asInput` is a copy of the output with the input of each converted field. */
export type Result<Output> = StandardSchemaV1.Result<Output> & { readonly asInput?: unknown }
type Path = ReadonlyArray<unknown>

const advice = "Convert the input before the call, or in onWrite"
const convertible =
  "A field may convert text, or change its type, but not inside an object with a transform or a union without a tag"

/** The most levels of defaults inside defaults. A recursive schema can have infinitely many. */
const defaultsDepthMax = 8
/** The most repetitions of the second run. A pipe or a union reports further issues only when the first ones are gone. */
const repetitionsMax = 8

/** Validates the value, and then the output. */
export function* settled<Output>(
  schema: StandardSchemaV1<unknown, Output>,
  value: unknown,
  depth = 0
): Steps<Result<Output>> {
  const validate = (input: unknown) => {
    const checking = schema["~standard"].validate(input)
    return awaited("then" in checking ? Promise.resolve(checking) : checking)
  }
  // Each run gets its own copy, because a transform may change its input in place.
  const given = takenCopyOf(withoutSurplus(schema as Schema, value))
  const startMs = nowMs()
  const first = yield* validate(value)
  if (first.issues !== undefined || (given !== undefined && !differenceOf(given, first.value))) return first
  // A value that cannot be copied cannot be stored either, and the encoder says why.
  const copy = takenCopyOf(first.value)
  if (copy === undefined) return first
  let second = yield* awaited(tried(schema as Schema, copy))
  // Zod does not validate a default, and a strict object refuses a computed field. Let the schema supply those again.
  const supplied: Array<Path> = []
  const converted: Array<Path> = []
  const asInput = () => withPartsOf(first.value, given, [...supplied, ...converted])
  for (let round = 0; round < repetitionsMax && second?.issues !== undefined; round++) {
    const known = supplied.length + converted.length
    for (const path of second.issues.flatMap(refusedPathsOf)) {
      const conversions = conversionsAt(schema as Schema, given, first.value, path)
      for (const one of conversions) converted.push(one)
      const absent = conversions.length > 0 ? [] : suppliedPathOf(given, path)
      if (absent.length > 0) supplied.push(absent)
    }
    if (supplied.length + converted.length === known) break
    second = yield* awaited(tried(schema as Schema, asInput()))
  }
  const accepted = converted.length === 0 ? first : { value: first.value, asInput: asInput() }
  const again = second?.issues === undefined ? second?.value : undefined
  const paths = differencesOf(first.value, again)
  if (paths.length === 0 && second !== undefined && second.issues === undefined) return accepted
  const third = given === undefined ? first : yield* validate(deepCopyOf(given))
  // The input itself has become invalid, as when a deadline has just passed.
  if (third.issues !== undefined) return third
  if (second === undefined || second.issues !== undefined) {
    const { message = "it throws", path } = second?.issues[0] ?? {}
    return { issues: [{ path, message: `the schema refuses its own output (${message}). ${convertible}. ${advice}` }] }
  }
  // Zod 4 leaves out the defaults inside a default. The second run has added them, so its output is checked and stored.
  const isInnerDefault = (one: Path) =>
    depth < defaultsDepthMax &&
    valueAt(first.value, one) === undefined &&
    valueAt(given, one.slice(0, -1)) === undefined
  const path = paths.find((one) => {
    const [a, b, c] = [first.value, again, third.value].map((output) => valueAt(output, one))
    return !isInnerDefault(one) && !(isBetween(a, b, c) && (nowMs() !== startMs || hasNearTime(b)))
  })
  if (path !== undefined)
    return {
      issues: [{ path, message: `the schema changes its own output, so it could convert a value twice. ${advice}` }]
    }
  return paths.some(isInnerDefault) ? yield* settled(schema, withPartsOf(again, given, converted), depth + 1) : accepted
}

/** Zod reports all unrecognized fields of an object in one issue, at the path of the object. */
const refusedPathsOf = (issue: StandardSchemaV1.Issue): Array<Path> =>
  "keys" in issue && Array.isArray(issue.keys) ? issue.keys.map((key) => [...pathOf(issue), key]) : [pathOf(issue)]

/** Shortens the path to its first step that the input lacks. */
const suppliedPathOf = (given: unknown, path: Path): Path =>
  path.slice(0, path.findIndex((_, at) => valueAt(given, path.slice(0, at + 1)) === undefined) + 1)
