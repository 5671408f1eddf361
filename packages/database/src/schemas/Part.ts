/** What is known of a schema without running it, in the same terms for all libraries. libraries.ts reads it from their objects. */
import type { StandardSchemaV1 } from "@standard-schema/spec"

export type Schema = StandardSchemaV1<unknown, unknown>

/** Parts are read when they are needed, because a recursive schema has no end. */
export type LazyPart = () => Part

export interface Field {
  readonly name: string
  readonly part: LazyPart
  /** For the libraries that do not say so by a part around the field's own. */
  readonly isOptional?: boolean
  /** Returns what the absent field gets, which can be undefined or a promise. */
  readonly make: (() => unknown) | undefined
}

export interface Part {
  /** The library's object. */
  readonly node?: unknown
  /** The same, if it can be run by itself. */
  readonly schema?: Schema
  /** "object", "record", "array", "map", "set", "date", or the name of a primitive type. Other names say nothing. */
  readonly kind?: string
  readonly literals?: ReadonlyArray<unknown>
  /** The options of a union. */
  readonly members?: ReadonlyArray<LazyPart>
  /** The parts that a value passes through at this place, such as the steps of a pipe, or what `optional` wraps. */
  readonly inner?: ReadonlyArray<LazyPart>
  /** Those of them that describe the input, in place of `kind`. */
  readonly input?: ReadonlyArray<LazyPart>
  /** What the output is certain to be. An "array" can be a Set, and "input" stands for the output of that part. */
  readonly output?: "ordered" | "object" | "array" | "input" | undefined

  readonly fields?: ReadonlyArray<Field>
  /** Other fields are "declared" to be anything, or only "passed" on. */
  readonly others?: "declared" | "passed" | undefined
  readonly keys?: LazyPart | undefined
  readonly element?: LazyPart | undefined
  /** The first elements of a tuple. */
  readonly items?: ReadonlyArray<LazyPart>
  /** The further elements of a tuple or fields of an object, or all values of a record, a map or a set. */
  readonly rest?: LazyPart | undefined

  /** A transform makes the output, and may change it again in a second run. */
  readonly isMade?: boolean
  /** That transform only trims a text or changes its case. */
  readonly isTidied?: boolean
  /** This very part can add fields, by a transform or a fallback. Stored shapes count such parts; see indexDefaults.ts. */
  readonly mayAdd?: boolean
  /** A function of the program can read this part's whole input, also the fields that the part strips. */
  readonly readsInput?: boolean
  /** Only zod 4 tells this. */
  readonly isDefault?: boolean
  /** Only running it shows its defaults. */
  readonly isOpaque?: boolean
  /** The defaults in it get their final values only when it runs as a whole. */
  readonly isIndivisible?: boolean
}

type Result = StandardSchemaV1.Result<unknown> | undefined

/** Undefined if the schema throws. A transform may do so when it gets its own output, and that is no error of the program. */
export const tried = (schema: Schema, input: unknown): Result | Promise<Result> => {
  try {
    const result = schema["~standard"].validate(input)
    return "then" in result ? Promise.resolve(result).catch(() => undefined) : result
  } catch {
    return undefined
  }
}

/** Continues without a promise unless `value` is one. */
export const andThen = <A, B>(value: A | Promise<A>, next: (value: A) => B | Promise<B>): B | Promise<B> =>
  value instanceof Promise ? value.then(next) : next(value)

/** The output or a promise of it. It is undefined if the schema does not take the input. */
export const outputFor = (schema: Schema, input: unknown): unknown =>
  andThen(tried(schema, input), (result) => (result?.issues === undefined ? result?.value : undefined))

/** Computes the answer once for each object. */
export const memoized = <K extends object, A>(compute: (key: K) => A): ((key: K) => A) => {
  const answers = new WeakMap<K, A>()
  return (key) => {
    let answer = answers.get(key)
    if (answer === undefined) {
      answer = compute(key)
      answers.set(key, answer)
    }
    return answer
  }
}
