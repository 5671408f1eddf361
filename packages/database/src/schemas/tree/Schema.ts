/** Runs a Standard Schema, which can be asynchronous. */
import type { StandardSchemaV1 } from "@standard-schema/spec"

export type Schema = StandardSchemaV1<unknown, unknown>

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
