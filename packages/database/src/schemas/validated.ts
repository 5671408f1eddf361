/** Checks a value of a program with the schema of its collection or queue, and encodes it. */

import {
  Copier,
  encodeExactly,
  expandsBeyond,
  type Limits,
  shownPath,
  textOf,
  tooLarge,
  Unstorable,
  valueLimits
} from "@reefkv/format/internal"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { CollectionError, type CollectionErrorDetails, tooLong } from "../common/errors.ts"
import { isUnchecked } from "./parts.ts"
import { declaredNamesOf } from "./surplus.ts"

/** The error has all of them in `issues`. */
const issuesShownMax = 10

/**
 * Returns what `use` makes of the output of the schema. Unless the schema is asynchronous, `use` is called before this function
 * returns: the program may change the value afterwards. `wait` gets the result of an asynchronous schema; see `inTime`.
 */
export const validated = async <Output, A>(
  schema: StandardSchemaV1<unknown, Output>,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: Output) => A,
  wait?: Wait
): Promise<A> => validatedNow(schema, value, details, use, wait)

export type Wait = <A>(checking: Promise<A>) => Promise<A>

/** Works like `validated`, but returns a promise only if the schema is asynchronous. Otherwise it throws its errors. */
export const validatedNow = <Output, A>(
  schema: StandardSchemaV1<unknown, Output>,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: Output) => A,
  wait?: Wait
): A | Promise<A> => {
  if (!isUnchecked(schema)) refusePromise(value, "the value is a promise; await it first", details)
  if (!isUnchecked(schema) && refusing(details, () => expandsBeyond(value, declaredNamesOf(schema)))) {
    throw new CollectionError("invalid-value", tooLarge(valueLimits), details)
  }
  let checking: StandardSchemaV1.Result<Output> | Promise<StandardSchemaV1.Result<Output>>
  try {
    checking = schema["~standard"].validate(value)
  } catch (error) {
    return onThrown(error, value, details)
  }
  if (!("then" in checking)) return use(outputOf(checking, details))
  return Promise.resolve(wait === undefined ? checking : wait(checking)).then(
    (result) => use(outputOf(result, details)),
    (error: unknown) => onThrown(error, value, details)
  )
}

/** A schema takes a promise for an empty object. If no field is required, its defaults would replace the row. */
export const refusePromise = (value: unknown, problem: string, details: CollectionErrorDetails): void => {
  if (!(value instanceof Promise)) return
  // The refusal replaces a rejection, which would end the process as an unhandled one.
  void Promise.allSettled([value])
  throw new CollectionError("invalid-value", problem, details)
}

const onThrown = (error: unknown, value: unknown, details: CollectionErrorDetails): never => {
  if (!(error instanceof RangeError && /call stack/i.test(error.message))) throw error
  // A recursive schema overflows the stack at a cycle, and can do so below the limit of the depth.
  refusing(details, () => new Copier().copy(value))
  throw new CollectionError("invalid-value", "it is nested too deeply for its schema", details)
}

const outputOf = <Output>(result: StandardSchemaV1.Result<Output>, details: CollectionErrorDetails): Output => {
  if (result.issues === undefined) return result.value
  const { issues } = result
  const where = issues.slice(0, issuesShownMax).map((issue) => {
    const names = shownPath(pathOf(issue))
    return names === "" ? issue.message : `${names}: ${issue.message}`
  })
  if (issues.length > issuesShownMax) where.push(`${issues.length - issuesShownMax} more`)
  throw new CollectionError("invalid-value", where.join("; "), { ...details, issues })
}

/** An asynchronous schema may never answer. A transaction that only waits for it gives it the time limit, and ends with `close`. */
export const inTime = <A>(transaction: (body: () => Promise<A>) => Promise<A>, checking: Promise<A>): Promise<A> => {
  // The transaction may begin later, and reports the rejection then.
  checking.catch(() => {})
  return transaction(() => checking)
}

export type Path = ReadonlyArray<unknown>

/** The refusal of a write whose meaning is in doubt. `problem` continues a sentence that begins with the path. */
export const inDoubt = (path: Path, problem: string, details: CollectionErrorDetails, prefix = ""): CollectionError => {
  const field = shownPath(path)
  const more = field === "" ? details : { ...details, field }
  return new CollectionError("invalid-value", `${prefix}${field || "the value"} ${problem}`, more)
}

export const pathOf = ({ path = [] }: StandardSchemaV1.Issue): Array<PropertyKey> =>
  Array.from(path, (part) => (typeof part === "object" ? part.key : part))

/** Throws CollectionError if the value would not be read back as it is. */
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
    // A getter or a proxy can throw anything.
    const problem = error instanceof Unstorable ? error.message : `it cannot be stored: ${textOf(error)}`
    throw new CollectionError("invalid-value", problem, details)
  }
}
