/**
 * Runs a schema on a changed row. The program gets the schema's output and writes its input, mostly as
 * `{ ...row, stock: 2 }`. The schema would transform the parts that it has left alone a second time: 500 cents would become 50,000.
 * So these parts keep what is stored, and only the changed ones get the schema's output.
 *
 * A schema can also compute one field from others, and such a field must follow them. It is distinguished from a transformed one by running
 * the schema on the stored value: a computed field stays as it is.
 */

import { copyOf, shownPath } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../common/errors.ts"
import { isEqual, orElse } from "./compare.ts"
import { watchClock } from "./generated.ts"
import { Merge, partOf, unknown } from "./Merge.ts"
import { mayTransform, type Schema } from "./parts.ts"
import { awaited, type Steps } from "./steps.ts"
import { inDoubt, type Path, pathOf, validatedNow } from "./validated.ts"
import { isFields, tried } from "./withDefaults.ts"

export interface Rewritten {
  readonly value: unknown
  /** The path of a part that has kept its stored value against the schema. Undefined: `value` is the schema's output. */
  readonly kept: Path | undefined
}

interface Rules {
  /** The fields that get the schema's output in any case. */
  readonly fresh: ReadonlyArray<string>
  /** A transform of the schema can move the elements of an array. */
  readonly mayReorder: boolean
  /** A transform that gives the current time, as for `updatedAt`, applies to a part that was passed on too. */
  readonly renewsTimes: boolean
}

export function* transformedOnce(
  schema: Schema,
  before: unknown,
  returned: unknown,
  { fresh, mayReorder, renewsTimes }: Rules,
  details: CollectionErrorDetails
): Steps<Rewritten> {
  // A transform may change its input in place.
  const given = mayTransform(schema) ? orElse(() => copyOf(returned), returned) : returned
  const stopWatch = watchClock()
  let output: unknown
  try {
    output = yield* awaited(validatedNow(schema, returned, details, (value) => value))
  } catch (error) {
    throw mayTransform(schema) ? withUnchangedPart(error, before, given, fresh, details) : error
  }
  const plain = { value: output, kept: undefined }
  if (!mayTransform(schema)) return plain
  const stored = withFreshChanged(before, given, output, fresh)
  const isRenewed = renewsTimes ? stopWatch() : () => false
  if (
    new Merge({ stored, again: unknown, given, output, second: output }, mayReorder, isRenewed, fresh).kept ===
    undefined
  )
    return plain

  const again = yield* outputForStored(schema, stored, given)
  const second = yield* awaited(
    tried(
      schema,
      orElse(() => copyOf(given), given)
    )
  )
  const sides = { stored, again, given, output, second: second?.issues === undefined ? second?.value : output }
  const { copied, kept, unclear, value } = new Merge(sides, mayReorder, isRenewed, fresh)
  if (kept === undefined) return plain
  if (copied !== undefined) {
    throw inDoubt(
      copied,
      "may be new input, or a copy of a stored object whose values the schema has transformed before. For a copy, give the schema's input for these values. For new input, put the input of the whole row with { fresh: true }",
      details
    )
  }
  if (unclear === undefined) return { value, kept }
  const problem = `the schema would compute ${shownPath(unclear) || "the value"} from parts that it has transformed before. Return its input for these parts too`
  throw new CollectionError("invalid-value", problem, details)
}

/**
 * A fresh part that equals the stored one still changes the row, if the schema transforms it. The result differs from `given`
 * in each such part, so a field that is computed from it follows, as after any other change.
 */
const withFreshChanged = (stored: unknown, given: unknown, output: unknown, names: ReadonlyArray<string>): unknown => {
  if (names.length === 0 || !(isFields(stored) || Array.isArray(stored))) return stored
  const changed = Object.entries(stored).map(([name, part]) => {
    if (!names.includes(name)) return [name, part] as const
    const [input, made] = [partOf(given, name), partOf(output, name)]
    if (isEqual(part, input)) return [name, made] as const
    return [
      name,
      withFreshChanged(part, input, made, isFields(part) || Array.isArray(part) ? Object.keys(part) : [])
    ] as const
  })
  return Array.isArray(stored) ? changed.map(([, part]) => part) : Object.fromEntries(changed)
}

/** The schema may refuse its own output, such as a hash that is longer than any password. Other errors are returned as they are. */
const withUnchangedPart = (
  error: unknown,
  stored: unknown,
  given: unknown,
  fresh: ReadonlyArray<unknown>,
  details: CollectionErrorDetails
): unknown => {
  if (!(error instanceof CollectionError)) return error
  const { issues, message, reason } = error
  const unchanged = issues.map(pathOf).find((path) => {
    if (fresh.includes(path[0])) return false
    const part = path.reduce(partOf, stored)
    return path.length > 0 && part !== undefined && orElse(() => isEqual(part, path.reduce(partOf, given)), false)
  })
  if (unchanged === undefined) return error
  const { length: start } = new CollectionError(reason, "", details).message
  const field = shownPath(unchanged)
  const way = `${field} is as it was stored, but the schema checks it as input. If a transform has made it, give its input again, or let the schema accept its own output`
  return new CollectionError(reason, `${message.slice(start).trimStart()}. ${way}`, { ...details, field, issues })
}

/** Where a transform has changed the type, the stored value is no input. These parts are taken from `given`. */
function* outputForStored(schema: Schema, stored: unknown, given: unknown): Steps<unknown> {
  let result = yield* awaited(tried(schema, copyOf(stored)))
  if (result?.issues !== undefined) {
    const input = copyOf(stored)
    for (const path of result.issues.map(pathOf)) {
      const name = path.at(-1)
      const parent = path.slice(0, -1).reduce(partOf, input)
      if (name !== undefined && typeof parent === "object" && parent !== null) {
        Reflect.set(parent, name, path.reduce(partOf, given))
      }
    }
    result = yield* awaited(tried(schema, input))
  }
  return result === undefined || result.issues !== undefined ? unknown : result.value
}
