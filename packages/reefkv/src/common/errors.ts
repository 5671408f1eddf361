/**
 * The two errors of this package: `KvError` if the store could not do what was asked, `CollectionError` if the data or the
 * arguments do not fit a collection.
 */
import { KvError as ClientError, partlyWritten } from "@reefkv/client"
import { describeKey, type KeyPart } from "@reefkv/format"
import { PERMISSION_DENIED, terminalLine } from "@reefkv/wire"
import type { StandardSchemaV1 } from "@standard-schema/spec"

/**
 * Only after `undetermined` a write may have happened. A call that is not atomic (`clear`, `raw.putMany`, `raw.deleteMany`,
 * `raw.deleteRange`) can also be `refused` or `denied` after a part of its writes, and then its message says so.
 */
export type KvErrorReason =
  | "invalid-argument"
  | "refused"
  | "denied"
  | "unavailable"
  | "deadline"
  | "undetermined"
  | "closed"
  | "conflict"
  | "exists"
  | "too-old"

export interface KvError extends Error {
  readonly reason: KvErrorReason
  /** The bytes of the key of a `conflict` or `exists`. */
  readonly key: Uint8Array | undefined
}

/** For `instanceof`. The declared type has no part of Effect, so that programs without it can be checked. */
export const KvError: { new (fields: { reason: KvErrorReason; message: string }): KvError } = ClientError

/**
 * - `invalid-key`: a part of the key has another type than the collection, or cannot be ordered (NaN).
 * - `invalid-value`: the schema refuses the value (see `issues`), it cannot be stored, or a migration has failed.
 * - `exists`: `insert` found a row with this key.
 * - `taken`: another row has the same value in a unique field.
 * - `other-shape`: the stored collection has other types of keys, or more migrations.
 *
 * Nothing was written in any of these cases.
 */
export type CollectionErrorReason = "invalid-key" | "invalid-value" | "exists" | "taken" | "other-shape"

export interface CollectionErrorDetails {
  readonly collection: string
  readonly key?: ReadonlyArray<KeyPart>
  readonly field?: string
  readonly issues?: ReadonlyArray<StandardSchemaV1.Issue>
}

const brand = Symbol.for("reefkv/CollectionError")

export class CollectionError extends Error {
  static {
    Object.defineProperty(CollectionError.prototype, brand, { value: true })
    // A database that stays open through a hot reload throws the errors of the module that was loaded before.
    Object.defineProperty(CollectionError, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        if (this !== CollectionError) return Function.prototype[Symbol.hasInstance].call(this, value)
        return typeof value === "object" && value !== null && brand in value
      }
    })
  }

  override readonly name = "CollectionError"
  readonly reason: CollectionErrorReason
  readonly collection: string
  readonly key: ReadonlyArray<KeyPart> | undefined
  /** The field of the index, for `taken`; several as a JSON array. */
  readonly field: string | undefined
  /** What the schema found, for `invalid-value`. */
  readonly issues: ReadonlyArray<StandardSchemaV1.Issue>

  constructor(reason: CollectionErrorReason, problem: string, details: CollectionErrorDetails) {
    const { collection, field, issues, key } = details
    super(terminalLine(`${collection}${key === undefined ? "" : describeKey(key)}: ${problem}`))
    this.reason = reason
    this.collection = collection
    this.key = key
    this.field = field
    this.issues = issues ?? []
  }

  static {
    // Bundlers rename classes, and runtimes print the name of the class.
    Object.defineProperty(CollectionError, "name", { value: "CollectionError" })
  }
}

/** `where` names the collection or the call. Both can have text of the program. */
export const errorIn = (where: string, problem: string, reason: KvErrorReason = "invalid-argument"): KvError =>
  new KvError({ reason, message: terminalLine(`${where}: ${problem}`) })

/** The error of a `clear` whose earlier steps have deleted rows. */
export const afterDeletes = (error: unknown, count: number): unknown => {
  if (count === 0) return error
  const deleted = `${count} rows were deleted before that; call clear again for the others`
  if (error instanceof ClientError) return partlyWritten(error, deleted)
  if (error instanceof CollectionError) error.message += `; ${deleted}`
  return error
}

export const tooLong = (what: string, bytes: number, most: number): string =>
  `${what} takes ${bytes} bytes, and the limit is ${most}`

/** The cluster knows this client, but has not given it the right for a key. An expired token is `denied` too, but is not this case. */
export const isOutsideRights = (error: unknown): boolean =>
  error instanceof KvError && error.reason === "denied" && error.message.includes(PERMISSION_DENIED)
