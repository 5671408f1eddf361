/**
 * Marks a transaction that the library starts itself, such as for a single `put`. Its isolation is always "snapshot".
 * The first run of its function gets no async context, because that would slow down these frequent calls.
 */
import type { TransactionOptions } from "./options.ts"

/** The field is a symbol, so that a program cannot set it. */
const isOwn = Symbol("isOwn")

interface InternalOptions extends TransactionOptions {
  readonly [isOwn]?: boolean
}

export const ownTransaction: InternalOptions = Object.freeze({ [isOwn]: true })

export const isOwnTransaction = (options: InternalOptions | undefined): boolean => options?.[isOwn] === true
