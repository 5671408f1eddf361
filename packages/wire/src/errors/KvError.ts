/**
 * The error that programs receive. It is defined in this package because both the client and `database` throw
 * it.
 */

import { Data, Equal, Hash } from "effect"
import { fromHex } from "../keys/bytes.ts"
import type { KvErrorCode } from "./KvErrorCode.ts"
import type { KvErrorReason } from "./KvErrorReason.ts"

const brand = Symbol.for("reefkv/KvError")

/** A failed call. `message` contains the call, the problem and, if possible, what to do. */
export class KvError extends Data.TaggedError("KvError")<{
  readonly reason: KvErrorReason
  /**
   * The specific cause, if `reason` can have several causes. An error that wraps another error keeps the wrapped
   * error's code.
   */
  readonly code?: KvErrorCode | undefined
  readonly message: string
  /** See `key`. */
  readonly keyHex?: string | undefined
  /** The number of rows that a call with several commits had committed when it failed. Absent if there are none. */
  readonly rowsChanged?: number | undefined
  readonly cause?: unknown
}> {
  static {
    // Set the name explicitly, because bundlers rename classes and runtimes print the class name.
    Object.defineProperty(KvError, "name", { value: "KvError" })
    // Disable Effect's custom inspection, which prints errors as plain objects without a stack trace.
    Object.defineProperty(KvError.prototype, Symbol.for("nodejs.util.inspect.custom"), { value: undefined })
    Object.defineProperty(KvError.prototype, brand, { value: true })
  }

  /**
   * Makes `instanceof` also accept errors from another copy of this module. A store that stays open through a hot
   * reload throws the errors of the previously loaded copy.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: a subclass keeps the usual meaning
    if (this !== KvError) return Function.prototype[Symbol.hasInstance].call(this, value)
    return typeof value === "object" && value !== null && brand in value
  }

  /** The key that caused an error with the reason `conflict` or `exists`. */
  get key(): Uint8Array | undefined {
    return this.keyHex === undefined ? undefined : fromHex(this.keyHex)
  }

  // Use a deterministic hash. Effect compares the errors of calls that fail together, and an error's default hash has a
  // random part.
  [Hash.symbol](): number {
    return Hash.string(this.message)
  }
  [Equal.symbol](that: unknown): boolean {
    return this === that
  }
}

export const invalidArgument = (message: string): KvError => new KvError({ reason: "invalid-argument", message })
