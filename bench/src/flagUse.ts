/**
 * Finds the flags that no chosen benchmark uses. A benchmark uses the flags that it reads while it builds its options, so there is
 * no second list that could differ from the code.
 */

/** Returns `values` with the same contents. Each flag that is read from the result is added to `used`. */
export const recordingReads = <Values extends object>(values: Values, used: Set<string>): Values =>
  new Proxy(values, {
    get: (target, flag) => {
      if (typeof flag === "string") used.add(flag)
      return Reflect.get(target, flag)
    }
  })

const listOf = (flags: Iterable<string>): string => Array.from(flags, (flag) => `--${flag}`).join(", ")

export const assertAllUsed = (
  given: ReadonlyArray<string>,
  used: ReadonlySet<string>,
  benches: ReadonlyArray<string>
): void => {
  const unused = given.filter((flag) => !used.has(flag))
  if (unused.length === 0) return
  const accepted = listOf([...used].sort())
  throw new Error(
    benches.length === 1
      ? `bench ${benches[0]} does not use ${listOf(unused)}; in this form it takes ${accepted}`
      : `none of the benchmarks ${benches.join(", ")} uses ${listOf(unused)}; in this form they take ${accepted}`
  )
}
