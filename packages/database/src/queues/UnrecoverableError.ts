/** The error with which a handler gives up its message. */

const brand = Symbol.for("reefkv/UnrecoverableError")

/** Throw it in the handler of a job, or a subclass of it. The message becomes a dead letter without further attempts. */
export class UnrecoverableError extends Error {
  static {
    Object.defineProperty(UnrecoverableError.prototype, brand, { value: true })
    // A program can have two copies of the package, as after a hot reload, or with both `import` and `require`.
    Object.defineProperty(UnrecoverableError, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== UnrecoverableError) return Function.prototype[Symbol.hasInstance].call(this, value)
        return typeof value === "object" && value !== null && brand in value
      }
    })
    // Bundlers rename classes, and runtimes print the name of the class.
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
    // A revoked proxy throws when it is asked. Its attempt fails like any other.
    return false
  }
}
