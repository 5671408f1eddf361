/** The error that programs receive. The clients and `@reefkv/format` throw it, so it is defined below both. */

import { Data, Equal, Hash } from "effect"
import { fromHex } from "../keys/bytes.ts"
import type { KvErrorCode } from "./KvErrorCode.ts"
import type { KvErrorReason } from "./KvErrorReason.ts"

const brand = Symbol.for("reefkv/KvError")

/** A failed call. `message` contains the call, the problem and, if possible, what to do. */
export class KvError extends Data.TaggedError("KvError")<{
  readonly reason: KvErrorReason
  /** The cause, if the reason has several. An error that wraps another one keeps its code. */
  readonly code?: KvErrorCode | undefined
  readonly message: string
  /** See `key`. */
  readonly keyHex?: string | undefined
  /** The number of rows that a call with several commits had committed when it failed. Absent if there are none. */
  readonly rowsChanged?: number | undefined
  readonly cause?: unknown
}> {
  static {
    // Bundlers rename classes, and runtimes print the name of the class.
    Object.defineProperty(KvError, "name", { value: "KvError" })
    // Effect makes errors look like plain objects when they are printed, without the stack.
    Object.defineProperty(KvError.prototype, Symbol.for("nodejs.util.inspect.custom"), { value: undefined })
    Object.defineProperty(KvError.prototype, brand, { value: true })
  }

  /** A store that stays open through a hot reload throws the errors of the module that was loaded before. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: a subclass keeps the usual meaning
    if (this !== KvError) return Function.prototype[Symbol.hasInstance].call(this, value)
    return typeof value === "object" && value !== null && brand in value
  }

  /** The key of a `conflict` or `exists`. */
  get key(): Uint8Array | undefined {
    return this.keyHex === undefined ? undefined : fromHex(this.keyHex)
  }

  // Effect compares errors of calls that fail together. By default the hash of an error has a random part.
  [Hash.symbol](): number {
    return Hash.string(this.message)
  }
  [Equal.symbol](that: unknown): boolean {
    return this === that
  }
}

export const invalidArgument = (message: string): KvError => new KvError({ reason: "invalid-argument", message })
