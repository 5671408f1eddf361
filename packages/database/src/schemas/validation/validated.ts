/** Checks a value of a program with the schema of its collection or queue, and encodes it. */

import type { StandardSchemaV1 } from "@standard-schema/spec"
import { CollectionError, type CollectionErrorDetails, tooLong } from "../../errors/errors.ts"
import { Copier, type Limits, tooLarge, Unstorable, valueLimits } from "../../format/Copier.ts"
import { expandsBeyond } from "../../format/expansion.ts"
import { shownPath, textOf } from "../../format/shown.ts"
import { encodeExactly } from "../../format/values.ts"
import { isUnchecked, mayTransform } from "../structure/parts.ts"
import { pathOf, type Schema } from "../tree/Schema.ts"
import { orElse } from "../values/compare.ts"
import { remedyFor } from "./conversions.ts"
import { declaredNamesOf } from "./declaredNames.ts"
import { type Result, settled } from "./settled.ts"
import { run } from "./steps.ts"

/** The most issues that an error message lists. The error's `issues` has all of them. */
const issuesShownMax = 10

export type Wait = <A>(checking: Promise<A>) => Promise<A>

/**
 * Validates a value, and returns the result of calling `use` with the schema's output and the `asInput` of settled.ts.
 * Unless the schema is asynchronous, this happens synchronously, because the program may change the value afterwards.
 * `wait` can apply a timeout to an asynchronous schema; see `inTime`.
 */
export const validatedNow = <Output, A>(
  schema: StandardSchemaV1<unknown, Output>,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: Output, asInput: unknown) => A,
  wait?: Wait
): A | Promise<A> => {
  if (!isUnchecked(schema)) refusePromise(value, "the value is a promise; await it first", details)
  if (!isUnchecked(schema) && refusing(details, () => expandsBeyond(value, declaredNamesOf(schema)))) {
    throw new CollectionError("invalid-value", tooLarge(valueLimits), details)
  }
  let checking: Result<Output> | Promise<Result<Output>>
  try {
    checking = mayTransform(schema) ? run(settled(schema, value)) : schema["~standard"].validate(value)
  } catch (error) {
    return onThrown(error, value, details)
  }
  if (!("then" in checking)) return use(outputOf(schema, value, checking, details), checking.asInput)
  return Promise.resolve(wait === undefined ? checking : wait(checking)).then(
    (result) => use(outputOf(schema, value, result, details), result.asInput),
    (error: unknown) => onThrown(error, value, details)
  )
}

/**
 * Throws if the value is a promise. A schema would treat a promise as an empty object, so if no field is required, the
 * defaults would overwrite the row.
 */
export const refusePromise = (value: unknown, problem: string, details: CollectionErrorDetails): void => {
  if (!(value instanceof Promise)) return
  // Handle a possible rejection of the promise, because an unhandled rejection would end the process.
  void Promise.allSettled([value])
  throw new CollectionError("invalid-value", problem, details)
}

const onThrown = (error: unknown, value: unknown, details: CollectionErrorDetails): never => {
  if (!(error instanceof RangeError && /call stack/i.test(error.message))) throw error
  // The schema has overflowed the stack. Copy the value to report a cycle if it has one. A recursive schema can also
  // overflow on a value within the depth limit.
  refusing(details, () => new Copier().copy(value))
  throw new CollectionError("invalid-value", "it is nested too deeply for its schema", details)
}

const outputOf = <Output>(
  schema: Schema,
  value: unknown,
  result: Result<Output>,
  details: CollectionErrorDetails
): Output => {
  if (result.issues === undefined) return result.value
  const { issues } = result
  const where = issues.slice(0, issuesShownMax).map((issue) => {
    const names = shownPath(pathOf(issue))
    return names === "" ? issue.message : `${names}: ${issue.message}`
  })
  if (issues.length > issuesShownMax) where.push(`${issues.length - issuesShownMax} more`)
  // The value is unchecked, so it can have a cycle or a getter that throws.
  const remedies = issues.slice(0, issuesShownMax).map((one) => orElse(() => remedyFor(schema, value, one), undefined))
  const problem = [where.join("; "), remedies.find(Boolean)].filter(Boolean).join(". ")
  throw new CollectionError("invalid-value", problem, { ...details, issues })
}

/**
 * Waits for an asynchronous schema, which might never answer. The wait runs in an otherwise empty transaction, so that
 * it gets the transaction's timeout, and ends when the database is closed.
 */
export const inTime = <A>(transaction: (body: () => Promise<A>) => Promise<A>, checking: Promise<A>): Promise<A> => {
  // Mark a rejection as handled for now. The transaction may begin later, and reports the rejection then.
  checking.catch(() => {})
  return transaction(() => checking)
}

export type Path = ReadonlyArray<unknown>

/** Creates the error for an ambiguous write. `problem` continues a sentence that begins with the path. */
export const inDoubt = (path: Path, problem: string, details: CollectionErrorDetails, prefix = ""): CollectionError => {
  const field = shownPath(path)
  const more = field === "" ? details : { ...details, field }
  return new CollectionError("invalid-value", `${prefix}${field || "the value"} ${problem}`, more)
}

/** Encodes a value. Throws CollectionError if the value is too large, or would not be read back unchanged. */
export const encoded = (value: unknown, details: CollectionErrorDetails, limits: Limits = valueLimits): Uint8Array => {
  const bytes = refusing(details, () => encodeExactly(value, limits))
  checkSize(bytes, details, limits)
  return bytes
}

export const checkSize = (
  { length }: Uint8Array,
  details: CollectionErrorDetails,
  { bytesMax } = valueLimits
): void => {
  if (length <= bytesMax) return
  const problem = `${tooLong("the row", length, bytesMax)}. Divide it into several rows`
  throw new CollectionError("invalid-value", problem, details)
}

const refusing = <A>(details: CollectionErrorDetails, encode: () => A): A => {
  try {
    return encode()
  } catch (error) {
    // Convert any error, because a getter or a proxy in the value can throw anything.
    const problem = error instanceof Unstorable ? error.message : `it cannot be stored: ${textOf(error)}`
    throw new CollectionError("invalid-value", problem, details)
  }
}
