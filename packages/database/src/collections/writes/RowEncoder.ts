/** Turns the values of one table into bytes. Code that takes only this part of a `TableWriter` starts no write. */
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { sharedRowsOf } from "../../format/layout.ts"
import { isUnchecked } from "../../schemas/structure/parts.ts"
import { encoded, inTime } from "../../schemas/validation/validated.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { checkKeyFields } from "../definitions/keyFields.ts"
import type { WriteAccess } from "./WriteAccess.ts"

/** The members are arrow functions, because they are passed on as callbacks. */
export class RowEncoder {
  readonly access: WriteAccess
  readonly definition: AnyCollection
  /** The byte prefix of the collection's row keys. */
  readonly rows: Uint8Array

  constructor(access: WriteAccess, definition: AnyCollection) {
    this.access = access
    this.definition = definition
    this.rows = sharedRowsOf(definition.name)
  }

  /** Encodes an output of the schema. Throws CollectionError. */
  readonly encode = (value: unknown, details: CollectionErrorDetails): Uint8Array => {
    const { access, definition } = this
    if (definition.keyFields !== undefined) checkKeyFields(definition.keyFields, value, details)
    access.shapes.onValue(definition, value)
    if (value !== undefined) return encoded(value, details, definition.limits)
    throw new CollectionError("invalid-value", "undefined cannot be stored; use delete", details)
  }

  /** Runs code that calls the schema. In a transaction, calls that the schema makes count as a part of the write. */
  readonly withSchema = <A>(work: () => A): A => {
    const { access, definition } = this
    return access.kind === "direct" || isUnchecked(definition.schema) ? work() : access.calls.asPart(work)
  }

  /**
   * Applies the timeout of a write to an asynchronous schema that runs before the write's transaction. The timeout
   * grows with the `count` of rows.
   */
  readonly wait = <A>(checking: Promise<A>, count = 1): Promise<A> => {
    if (this.access.kind === "transaction") return checking
    const transaction = (body: () => Promise<A>) =>
      this.access.write((txn) => {
        txn.allowTimeFor(count, 0)
        return body()
      })
    return inTime(transaction, checking)
  }
}
