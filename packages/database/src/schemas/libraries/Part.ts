/**
 * A part is one node of a schema, as far as it can be understood without running the schema. Parts have the same form
 * for all schema libraries. libraries.ts builds them from the libraries' objects.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec"

export type Schema = StandardSchemaV1<unknown, unknown>

/** A part that is built lazily, because a recursive schema is infinite. */
export type LazyPart = () => Part

export interface Field {
  readonly name: string
  readonly part: LazyPart
  /** True if the field is optional. Set for libraries that mark the field itself, instead of wrapping its schema. */
  readonly isOptional?: boolean
  /** Returns the default of the field if it is absent. The result can be undefined or a promise. */
  readonly make: (() => unknown) | undefined
}

export interface Part {
  /** The library's own object for this part. */
  readonly node?: unknown
  /** The same object as `node`, if it can be run as a schema by itself. */
  readonly schema?: Schema
  /**
   * The type of the part: "object", "record", "array", "map", "set", "date", or the name of a primitive type. Any other
   * name is treated as unknown.
   */
  readonly kind?: string
  readonly literals?: ReadonlyArray<unknown>
  /** The options of a union. */
  readonly members?: ReadonlyArray<LazyPart>
  /**
   * The parts that a value passes through at this position, such as the steps of a pipe, or the schema inside
   * `optional`.
   */
  readonly inner?: ReadonlyArray<LazyPart>
  /** The inner parts that describe the input. If set, they are used instead of `kind`. */
  readonly input?: ReadonlyArray<LazyPart>
  /**
   * The kind of the output, if it is certain. "array" includes a Set. "input" means the same output as the part in
   * `input`.
   */
  readonly output?: "ordered" | "object" | "array" | "input" | undefined

  readonly fields?: ReadonlyArray<Field>
  /**
   * How an object treats unlisted fields: the schema has "declared" that they may have any value, or has merely
   * "passed" them through.
   */
  readonly others?: "declared" | "passed" | undefined
  readonly keys?: LazyPart | undefined
  readonly element?: LazyPart | undefined
  /** The first elements of a tuple. */
  readonly items?: ReadonlyArray<LazyPart>
  /**
   * The part for the remaining elements of a tuple, the unlisted fields of an object, or all values of a record, a map
   * or a set.
   */
  readonly rest?: LazyPart | undefined

  /** True if a transform computes the output. Running the schema on its own output may then change the value again. */
  readonly hasTransform?: boolean
  /** True if the transform only trims a string or changes its case. */
  readonly isTidied?: boolean
  /**
   * True if this part itself can add fields, by a transform or a fallback. Stored shapes record the number of such
   * parts; see indexDefaults.ts.
   */
  readonly mayAdd?: boolean
  /** True if the part can accept an input that its `input` parts reject, by a fallback or by preprocessing it. */
  readonly mayRepair?: boolean
  /** True if the library itself can change a valid input without a transform, as `z.coerce` or zod 3's `trim` does. */
  readonly isCoercing?: boolean
  /** True if a value must fit all parts in `members` or `input`. */
  readonly isIntersection?: boolean
  /** True if a callback of the program can read this part's whole input, including the fields that the part strips. */
  readonly readsInput?: boolean
  /** True if this part is a default. Only zod 4 exposes this information. */
  readonly isDefault?: boolean
  /** True if the part's defaults can be found only by running it. */
  readonly isOpaque?: boolean
  /** True if the defaults inside this part get their final values only when the whole part runs. */
  readonly isIndivisible?: boolean
}

type Result = StandardSchemaV1.Result<unknown> | undefined

/**
 * Runs a schema, and returns undefined if it throws. A transform may throw when it gets its own output as input, which
 * is not an error of the program.
 */
export const tried = (schema: Schema, input: unknown): Result | Promise<Result> => {
  try {
    const result = schema["~standard"].validate(input)
    return "then" in result ? Promise.resolve(result).catch(() => undefined) : result
  } catch {
    return undefined
  }
}

export const pathOf = ({ path = [] }: StandardSchemaV1.Issue): Array<PropertyKey> =>
  Array.from(path, (part) => (typeof part === "object" ? part.key : part))

/** Calls `next` with the value: synchronously, or after awaiting the value if it is a promise. */
export const andThen = <A, B>(value: A | Promise<A>, next: (value: A) => B | Promise<B>): B | Promise<B> =>
  value instanceof Promise ? value.then(next) : next(value)

/** Returns the schema's output, or a promise of it. The output is undefined if the schema refuses the input. */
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
