/**
 * A reference to "self" can refuse one page of a call although the whole call is valid, because the children or parents
 * are in a later page. A list's `delete` and `copyFrom` then write that page and the rest in one transaction.
 */
import { copyOfError } from "../../common/callerStack.ts"
import { type CollectionError, KvError } from "../../common/errors.ts"

const refusals = new WeakSet<object>()

/** Returns the error of a reference between its collection and `other`. */
export const refusalBetween = (other: string, error: CollectionError): CollectionError => {
  if (other === error.collection) refusals.add(error)
  return error
}

export const isSelfRefusal = (error: unknown): error is CollectionError => refusals.has(error as object)

/** No order of the rows helps with a cycle, and the fields need not be nullable. This works in each case. */
export const adviceToDrop =
  'call db.dropReference and continue, both with a definition that has no reference to "self". Then call db.checkReferences with the full definition'

/** Returns the refusal with advice. It makes a copy, because a transaction can run again. */
export const restTooLarge = (refusal: CollectionError): CollectionError => {
  const first = refusal.reason === "has-children" ? "Delete the children" : "Copy the parents"
  const error = copyOfError(refusal) as CollectionError
  refusals.add(error)
  error.message += `, and the remaining rows do not fit into one transaction. ${first} first, or ${adviceToDrop}`
  // Node prints the stack of an uncaught error instead of its message.
  error.stack &&= error.stack.replace(refusal.message, () => error.message)
  return error
}

/** Awaits the transaction of the remaining rows. Only its commit finds out that they have too many references to check. */
export const withinLimits = <A>(refusal: CollectionError, committing: Promise<A>): Promise<A> =>
  committing.catch((error: unknown) => {
    const isOver = error instanceof KvError && error.reason === "invalid-argument" && error.code === "too-large"
    throw isOver ? restTooLarge(refusal) : error
  })
