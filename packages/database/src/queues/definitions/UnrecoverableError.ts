/** The error with which a handler marks its message as failed for good. */

const brand = Symbol.for("reefkv/UnrecoverableError")

/**
 * Throw this error, or a subclass, in the handler of a job. The message then becomes a dead letter without further
 * attempts.
 */
export class UnrecoverableError extends Error {
  static {
    Object.defineProperty(UnrecoverableError.prototype, brand, { value: true })
    // `instanceof` checks a brand instead of the class, because a program can have two copies of the package, as after
    // a hot reload, or with both `import` and `require`.
    Object.defineProperty(UnrecoverableError, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== UnrecoverableError) return Function.prototype[Symbol.hasInstance].call(this, value)
        return typeof value === "object" && value !== null && brand in value
      }
    })
    // Set the class name explicitly, because runtimes print it, and bundlers rename classes.
    Object.defineProperty(UnrecoverableError, "name", { value: "UnrecoverableError" })
  }

  override name = "UnrecoverableError"

  constructor(message?: string, options?: { readonly cause?: unknown }) {
    super(message, options)
  }
}

export const isUnrecoverable = (thrown: unknown): boolean => {
  try {
    return thrown instanceof UnrecoverableError
  } catch {
    // `instanceof` throws for a revoked proxy. Such a value is treated as an ordinary failure.
    return false
  }
}
