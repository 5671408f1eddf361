/**
 * A schema describes the stored value, so it must accept its own output and leave it unchanged. Each write checks that.
 * A row that is read and written back then keeps its value, and nothing needs to know whether a part is input or output.
 *
 * Only a reading of the clock may differ between two runs. A third run, on the input again, tells it from a conversion.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { pathOf, type Schema, tried } from "../libraries/Part.ts"
import { deepCopyOf, takenCopyOf } from "../values/copies.ts"
import { differenceOf, differencesOf } from "../values/differenceOf.ts"
import { valueAt, without } from "../values/paths.ts"
import { withoutSurplus } from "./declaredNames.ts"
import { hasNearTime, isBetween, nowMs } from "./generated.ts"
import { awaited, type Steps } from "./steps.ts"

type Result<Output> = StandardSchemaV1.Result<Output>
type Path = ReadonlyArray<PropertyKey>

const advice = "A schema must describe the stored value. Convert the input before the call, or in onWrite"

/** The most levels of defaults inside defaults. A recursive schema can have infinitely many. */
const defaultsDepthMax = 8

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
  const supplied = second?.issues?.flatMap(refusedPathsOf).map((path) => suppliedPathOf(given, path)) ?? []
  if (supplied.length > 0) second = yield* awaited(tried(schema as Schema, without(first.value, supplied)))
  const again = second?.issues === undefined ? second?.value : undefined
  const paths = differencesOf(first.value, again)
  if (paths.length === 0) return first
  const third = given === undefined ? first : yield* validate(deepCopyOf(given))
  // The input itself has become invalid, as when a deadline has just passed.
  if (third.issues !== undefined) return third
  if (second === undefined || second.issues !== undefined) {
    const { message = "it throws", path } = second?.issues[0] ?? {}
    return { issues: [{ path, message: `the schema refuses its own output (${message}). ${advice}` }] }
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
  if (path !== undefined) return { issues: [{ path, message: `the schema changes its own output. ${advice}` }] }
  return paths.some(isInnerDefault) ? yield* settled(schema, again, depth + 1) : first
}

/** Zod reports all unrecognized fields of an object in one issue, at the path of the object. */
const refusedPathsOf = (issue: StandardSchemaV1.Issue): Array<Path> =>
  "keys" in issue && Array.isArray(issue.keys) ? issue.keys.map((key) => [...pathOf(issue), key]) : [pathOf(issue)]

/** Shortens the path to its first step that the input lacks. */
const suppliedPathOf = (given: unknown, path: Path): Path =>
  path.slice(0, path.findIndex((_, at) => valueAt(given, path.slice(0, at + 1)) === undefined) + 1)
