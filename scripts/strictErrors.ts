/**
 * Tests are not type-checked. One that calls a deleted method gets a TypeError which quotes the call, and so may
 * contain the very word that the test expects of an error. The matchers that search a text therefore refuse such errors
 * of the runtime, unless the test names their class.
 */
import { expect } from "bun:test"

/** The runtime's own wording. The product's TypeErrors for bad arguments have another, and stay expectable. */
const brokenCode = new RegExp(
  [
    String.raw`is not a function\. \(In '`,
    String.raw`is not an? (object|function|constructor) \((evaluating|near) '`,
    "Cannot destructure property '",
    String.raw`^[\w$]+ is not defined$`,
    "ReferenceError: "
  ].join("|")
)

const refuseBrokenCode = (received: unknown): void => {
  const text = received instanceof Error ? received.message : received
  if (!(received instanceof ReferenceError) && !(typeof text === "string" && brokenCode.test(text))) return
  throw new Error(`This error of the runtime comes from broken code, so it meets no expectation: ${text}`, {
    cause: received
  })
}

/** A text names the class when the product quotes the error of a program's function, such as a migration. */
const namesClass = (expected: unknown): boolean =>
  expected === TypeError ||
  expected === ReferenceError ||
  ((typeof expected === "string" || expected instanceof RegExp) && /(Type|Reference)Error/.test(String(expected)))

type Matcher = (this: unknown, ...expected: ReadonlyArray<unknown>) => void

interface Subject {
  /** After `rejects` or `resolves`, the promise's result. */
  readonly received: unknown
  readonly isNot: boolean
  readonly isOfPromise: boolean
}

/** `native` is Bun's own matcher, and `self` the result of `expect`. */
type StrictMatcher = (native: Matcher, self: unknown, subject: Subject, expected: ReadonlyArray<unknown>) => void

const ofText: StrictMatcher = (native, self, { isNot, received }, expected) => {
  // With `not`, a test searches a log for exactly such errors, or for a secret.
  if (!isNot && !namesClass(expected[0])) refuseBrokenCode(received)
  Reflect.apply(native, self, expected)
}

const ofThrown: StrictMatcher = (native, self, { isNot, isOfPromise, received }, expected) => {
  if (namesClass(expected[0])) return Reflect.apply(native, self, expected)
  if (isOfPromise || typeof received !== "function") {
    refuseBrokenCode(received)
    return Reflect.apply(native, self, expected)
  }
  let thrown: unknown
  const rethrow = (error: unknown): never => {
    thrown = error
    throw error
  }
  const observed = expect(() => {
    try {
      const result: unknown = received()
      return result instanceof Promise ? result.catch(rethrow) : result
    } catch (error) {
      return rethrow(error)
    }
  })
  Reflect.apply(native, isNot ? observed.not : observed, expected)
  refuseBrokenCode(thrown)
}

export const refuseErrorsOfBrokenCode = (): void => {
  // Only an extension can see what `expect` was given.
  expect.extend({
    passSubject(received, take: (subject: Subject) => void) {
      take({ received, isNot: this.isNot, isOfPromise: this.promise !== "" })
      return { pass: !this.isNot, message: () => "" }
    }
  })
  const matchers: Record<string, Matcher> = Object.getPrototypeOf(expect(undefined))
  const strict = { toContain: ofText, toMatch: ofText, toThrow: ofThrown, toThrowError: ofThrown }
  for (const [name, check] of Object.entries(strict)) {
    const native = matchers[name]!
    matchers[name] = function matcher(...expected) {
      try {
        let subject!: Subject
        Reflect.apply(matchers["passSubject"]!, this, [(given: Subject) => (subject = given)])
        check(native, this, subject, expected)
      } catch (error) {
        // A failure must show the line of the test.
        if (error instanceof Error) Error.captureStackTrace(error, matcher)
        throw error
      }
    }
  }
}
