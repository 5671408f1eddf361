/**
 * Handles violations of a reference to "self" in calls that commit page by page. A single page can violate such a
 * reference although the whole call is valid, because the children or parents are in a later page. A list's `delete`
 * and `copyFrom` then write that page and all remaining rows in one transaction.
 */
import { copyOfError } from "../../calls/callerStack.ts"
import { type CollectionError, KvError } from "../../errors/errors.ts"

const refusals = new WeakSet<object>()

/**
 * Returns `error`, which is about a reference between its collection and `other`. If both are the same collection,
 * marks the error for `isSelfRefusal`.
 */
export const refusalBetween = (other: string, error: CollectionError): CollectionError => {
  if (other === error.collection) refusals.add(error)
  return error
}

export const isSelfRefusal = (error: unknown): error is CollectionError => refusals.has(error as object)

/**
 * The advice that works for every violated self reference. Reordering the rows does not help with a cycle, and the
 * fields may not be nullable.
 */
export const adviceToDrop =
  'call db.dropReference and continue, both with a definition that has no reference to "self". Then call db.checkReferences with the full definition'

/**
 * Returns the error for remaining rows that do not fit into one transaction: a copy of `refusal` with advice. The
 * original stays unchanged, because the transaction can be retried.
 */
export const restTooLarge = (refusal: CollectionError): CollectionError => {
  const first = refusal.reason === "has-children" ? "Delete the children" : "Copy the parents"
  const error = copyOfError(refusal) as CollectionError
  refusals.add(error)
  error.message += `, and the remaining rows do not fit into one transaction. ${first} first, or ${adviceToDrop}`
  // Update the stack too, because Node prints the stack of an uncaught error instead of its message.
  error.stack &&= error.stack.replace(refusal.message, () => error.message)
  return error
}

/**
 * Awaits the transaction of the remaining rows, and converts a `too-large` error with `restTooLarge`. Only the commit
 * can find out that the rows have too many references to check.
 */
export const withinLimits = <A>(refusal: CollectionError, committing: Promise<A>): Promise<A> =>
  committing.catch((error: unknown) => {
    const isOver = error instanceof KvError && error.reason === "invalid-argument" && error.code === "too-large"
    throw isOver ? restTooLarge(refusal) : error
  })
