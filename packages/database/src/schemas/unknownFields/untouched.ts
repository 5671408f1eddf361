/**
 * A write never changes a stored field that the caller did not touch. A schema could do that to a row that an earlier
 * schema has written, so such a write is refused. Computed fields are exempt, because the schema is their only source.
 */
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { mayChangeFields, mayTransform } from "../structure/parts.ts"
import { outputFor, pathOf, type Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { hasNearTime, isBetween } from "../validation/generated.ts"
import { awaited, type Steps } from "../validation/steps.ts"
import { inDoubt } from "../validation/validated.ts"
import { isEqual } from "../values/compare.ts"
import { deepCopyOf, takenCopyOf } from "../values/copies.ts"
import { differenceOf, differencesOf } from "../values/differenceOf.ts"
import { partAt } from "../values/leaves.ts"
import { idOf } from "../values/matchElements.ts"
import { nodeAtPath, valueAt, without } from "../values/paths.ts"
import { convertedFieldsOf, skipping } from "./converted.ts"
import { rewritten } from "./rewritten.ts"

type Path = ReadonlyArray<string>

const problem =
  "was not changed by this write, but the schema would change its stored value. Write that field too. db.checkIndexes(collection) lists such rows"

/** Works like `rewritten`, but refuses to change an untouched field. The fields in `touched` are always new input. */
export function* rewrittenInPart(
  schema: Schema,
  stored: unknown,
  change: (visible: unknown) => unknown,
  details: CollectionErrorDetails,
  touched: ReadonlyArray<string> = []
): Steps<unknown> {
  if (!mayChangeFields(schema)) return yield* rewritten(schema, stored, change, details)
  let before: unknown
  let given: unknown
  const watched = (visible: unknown) => {
    before = visible
    // Pass a copy, because the program or a transform may change it in place.
    const next = change(deepCopyOf(visible))
    given = takenCopyOf(next)
    return next
  }
  const output = yield* rewritten(schema, stored, watched, details)
  const path = yield* changedPathOf(schema, before, given, output, touched)
  if (path !== undefined) throw inDoubt(path, problem, details)
  return output
}

/** Works like `rewrittenInPart`, but keeps the untouched top-level fields that the schema has converted. */
export function* updated(
  schema: Schema,
  stored: unknown,
  change: (visible: unknown) => unknown,
  details: CollectionErrorDetails
): Steps<unknown> {
  const converted = mayTransform(schema) ? convertedFieldsOf(schema, stored) : []
  if (converted.length === 0) return yield* rewrittenInPart(schema, stored, change, details)
  let given: unknown
  const watched = (visible: unknown) => {
    const next = change(visible)
    given = takenCopyOf(next)
    return next
  }
  try {
    return yield* rewrittenInPart(schema, stored, watched, details)
  } catch (error) {
    // The issue of a union has an empty path, which can stand for any field.
    const refused = error instanceof CollectionError ? error.issues.map((issue) => pathOf(issue)[0]) : []
    const isRefused = (name: string) => refused.includes(name) || refused.includes(undefined)
    const skipped = converted.filter((name) => isRefused(name) && isEqual(partAt(given, name), partAt(stored, name)))
    if (skipped.length === 0) throw error
    return yield* rewrittenInPart(yield* skipping(schema, skipped), stored, () => given, details)
  }
}

/** Returns the path of a field that the schema would change in this stored value, if there is one. */
export function* unsettledPathOf(schema: Schema, visible: unknown): Steps<Path | undefined> {
  const output = mayChangeFields(schema) ? yield* awaited(outputFor(schema, deepCopyOf(visible))) : undefined
  return output === undefined ? undefined : yield* changedPathOf(schema, visible, visible, output, [])
}

/** Returns whether a field's own schema has a transform or a fallback, or changes this value by a coercion. */
function* converts(node: SchemaNode, value: unknown): Steps<boolean> {
  for (const { hasTransform, mayRepair, schema } of node.inputs) {
    if (hasTransform || mayRepair) return true
    const output = schema && (yield* awaited(outputFor(schema, deepCopyOf(value))))
    if (output !== undefined && differenceOf(value, output) !== undefined) return true
  }
  return false
}

/** The longest time between the schema's reading of the clock and the end of its run. */
const justNowMs = { before: 60_000, after: 1_000 }

function* changedPathOf(
  schema: Schema,
  before: unknown,
  given: unknown,
  output: unknown,
  touched: Path
): Steps<Path | undefined> {
  const outputOf = (input: unknown) => awaited(outputFor(schema, input))
  let unchanged: { readonly output: unknown } | undefined
  for (const path of differencesOf(given, output)) {
    const [old, next] = [valueAt(given, path), valueAt(output, path)]
    const isTouched = old === undefined || touched.includes(path[0]!)
    const storedPath = isTouched ? undefined : storedPathOf(before, given, path)
    const node = storedPath && nodeAtPath(schema, given, path)
    if (storedPath === undefined || node === undefined) continue
    const isConverted = yield* converts(node, old)
    // The change follows from the touched fields if the schema does not make it without them.
    unchanged ??= { output: yield* outputOf(deepCopyOf(before)) }
    const alone = valueAt(unchanged.output, storedPath)
    if (
      isEqual(alone, old) ||
      (!isConverted && !isBetween(next, alone, valueAt(yield* outputOf(deepCopyOf(given)), path)))
    )
      continue
    if (hasNearTime(next, justNowMs)) continue
    // A field is computed if the schema gives it the same value when the input lacks it.
    if ((isConverted && !hasNearTime(next)) || Array.isArray(valueAt(given, path.slice(0, -1)))) return path
    const computed = valueAt(yield* outputOf(without(given, [path])), path)
    if (computed === undefined || !isBetween(next, computed, valueAt(yield* outputOf(deepCopyOf(given)), path)))
      return path
  }
  return undefined
}

/**
 * Returns the path at which the stored value has this part of the given value, or undefined if the caller has changed
 * the part. An element of an array may have moved.
 */
const storedPathOf = (stored: unknown, given: unknown, [step, ...rest]: Path): Path | undefined => {
  if (step === undefined) return differenceOf(stored, given) ? undefined : []
  const part = partAt(given, step)
  const id = idOf(part)
  const isSame = (one: unknown) => (id === undefined ? !differenceOf(one, part) : idOf(one) === id)
  const moved = Array.isArray(stored) && !isSame(partAt(stored, step)) ? stored.findIndex(isSame) : -1
  const at = moved < 0 ? step : String(moved)
  const inner = storedPathOf(partAt(stored, at), part, rest)
  return inner && [at, ...inner]
}
