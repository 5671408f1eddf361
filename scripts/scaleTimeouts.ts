/**
 * Applies `TEST_TIME_SCALE` to the timeouts that tests and hooks name themselves, which take precedence over
 * `--timeout`.
 */
import type * as bunTest from "bun:test"
import { scaled } from "../packages/node/src/testing/deadlines.ts"

type Callable = (...args: ReadonlyArray<unknown>) => unknown

const isCallable = (value: unknown): value is Callable => typeof value === "function"

const scaledOption = (option: unknown): unknown => {
  if (typeof option === "number") return scaled(option)
  const timeout: unknown = Object(option).timeout
  return typeof timeout === "number" ? { ...Object(option), timeout: scaled(timeout) } : option
}

/** Follows chains such as `test.concurrent.each(rows)(name, body, timeout)`. Only a call with a body has a timeout. */
const scaling = (value: unknown, owner?: unknown): unknown =>
  isCallable(value)
    ? new Proxy(value, {
        get: (target, name) => scaling(Reflect.get(target, name), target),
        apply: (target, _, args) =>
          scaling(Reflect.apply(target, owner, args.some(isCallable) ? args.map(scaledOption) : args))
      })
    : value

/** The exports of `bun:test` that take a timeout, with that timeout scaled. */
export const withScaledTimeouts = (real: typeof bunTest): Readonly<Record<string, unknown>> => {
  const names = ["test", "it", "beforeAll", "beforeEach", "afterAll", "afterEach"] as const
  return {
    ...Object.fromEntries(names.map((name) => [name, scaling(real[name])])),
    setDefaultTimeout: (ms: number) => real.setDefaultTimeout(scaled(ms))
  }
}
