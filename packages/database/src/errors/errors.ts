/**
 * The two errors of this package: `KvError` if the store could not do what was asked, `CollectionError` if the data or the
 * arguments do not fit a collection.
 */
import { KvError as ClientError } from "@reefkv/client"
import { type KvErrorCode, type KvErrorReason, terminalLine } from "@reefkv/wire"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import type { KeyPart } from "../format/key.ts"
import { describeKey, shown } from "../format/shown.ts"

export type { KvErrorCode, KvErrorReason }

export interface KvError extends Error {
  /** The tag by which `Effect.catchTag` matches this error. */
  readonly _tag: "KvError"
  readonly reason: KvErrorReason
  /** The specific cause, if the `reason` can have several causes. */
  readonly code?: KvErrorCode | undefined
  /** The key that caused the reason `conflict` or `exists`, as bytes. */
  readonly key: Uint8Array | undefined
  /**
   * The number of rows that the call had committed when it failed, if it commits in several transactions. Undefined if there are
   * none. With the reason `undetermined`, the rows of one more transaction may have been committed too.
   */
  readonly rowsChanged?: number | undefined
}

/** Use this class with `instanceof`. Its declared type does not mention Effect, so programs compile without Effect. */
export const KvError: {
  new (fields: { reason: KvErrorReason; code?: KvErrorCode | undefined; message: string }): KvError
} = ClientError

/**
 * - `invalid-key`: a part of the key has the wrong type, or cannot be sorted (NaN).
 * - `invalid-value`: the schema rejects the value (see `issues`), the value cannot be stored, or a migration failed.
 * - `exists`: `insert` found a row with this key.
 * - `taken`: another row has the same value in a unique field.
 * - `missing-parent`: the row refers to a row that does not exist.
 * - `has-children`: another row refers to the row that was to be deleted.
 * - `other-shape`: the stored collection has different key types, more migrations than this definition, or the format of
 *   a later release. Or no stored index can keep a field of this definition unique.
 *
 * Nothing was written in any of these cases, unless the error has `rowsChanged`.
 */
export type CollectionErrorReason =
  "invalid-key" | "invalid-value" | "exists" | "taken" | "missing-parent" | "has-children" | "other-shape"

export interface CollectionErrorDetails {
  readonly collection: string
  readonly key?: ReadonlyArray<KeyPart>
  readonly field?: string
  readonly issues?: ReadonlyArray<StandardSchemaV1.Issue>
  readonly position?: number
  readonly cause?: unknown
}

const brand = Symbol.for("reefkv/CollectionError")

export class CollectionError extends Error {
  static {
    Object.defineProperty(CollectionError.prototype, brand, { value: true })
    // `_tag` is a non-enumerable property of the prototype, so that it does not show in JSON, in logs or in a
    // comparison of errors.
    Object.defineProperty(CollectionError.prototype, "_tag", {
      value: "CollectionError",
      writable: true,
      configurable: true
    })
    // `instanceof` checks a brand instead of the class, because a database that stays open through a hot reload still
    // throws errors of the previously loaded class.
    Object.defineProperty(CollectionError, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== CollectionError) return Function.prototype[Symbol.hasInstance].call(this, value)
        return typeof value === "object" && value !== null && brand in value
      }
    })
  }

  /** The tag by which `Effect.catchTag` matches this error. */
  declare readonly _tag: "CollectionError"
  override readonly name = "CollectionError"
  readonly reason: CollectionErrorReason
  readonly collection: string
  readonly key: ReadonlyArray<KeyPart> | undefined
  /**
   * The unique field if the reason is `taken`, or the child row's field if a reference is violated. Several fields are
   * written as a JSON array.
   */
  readonly field: string | undefined
  /** The problems that the schema reported, if the reason is `invalid-value`. */
  readonly issues: ReadonlyArray<StandardSchemaV1.Issue>
  /**
   * The zero-based position of the bad row in the input of `load` or `createMany`. `load` has written the rows before
   * that position, but `createMany` has not.
   */
  readonly position: number | undefined
  /** The number of rows that the call had committed when it failed, if it commits in several transactions. Undefined if there are none. */
  declare readonly rowsChanged?: number | undefined

  constructor(reason: CollectionErrorReason, problem: string, details: CollectionErrorDetails) {
    const { collection, field, issues, key } = details
    super(
      terminalLine(`${collection}${key === undefined ? "" : describeKey(key)}: ${problem}`),
      "cause" in details ? { cause: details.cause } : undefined
    )
    this.position = details.position
    this.reason = reason
    this.collection = collection
    this.key = key
    this.field = field
    this.issues = issues ?? []
  }

  static {
    // Set the class name explicitly, because runtimes print it, and bundlers rename classes.
    Object.defineProperty(CollectionError, "name", { value: "CollectionError" })
  }
}

/**
 * Creates a `KvError` whose message begins with `where`, the name of the collection or call. The message is made safe
 * for terminals, because it can contain text from the program.
 */
export const errorIn = (
  where: string,
  problem: string,
  reason: KvErrorReason = "invalid-argument",
  code?: KvErrorCode
): KvError => new KvError({ reason, code, message: terminalLine(`${where}: ${problem}`) })

/** Describes a value that a callback of the program has thrown, for use in an error message. */
export const messageOfThrown = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : shown(thrown))

export const tooLong = (what: string, bytes: number, most: number): string =>
  `${what} takes ${bytes} bytes, and the limit is ${most}`

/**
 * Returns true if the cluster has authenticated this client, but the client lacks the access right for a key. Returns
 * false for other `denied` errors, such as an expired token.
 */
export const isOutsideRights = (error: unknown): boolean =>
  error instanceof KvError && error.reason === "denied" && error.code === "missing-right"

/**
 * If the error reports a missing access right, adds the reason why the call needed that right. Returns any other error
 * unchanged.
 */
export const explainMissingRight = (error: unknown, where: string, need: string): unknown =>
  isOutsideRights(error) ? errorIn(where, `${need}: ${messageOfThrown(error)}`, "denied", "missing-right") : error

export const isHalfRestored = (error: unknown): boolean => error instanceof KvError && error.code === "half-restored"
