/**
 * Validates the value of a `send`. If a handler sends parts of its own message again, those parts are kept as they are
 * stored, as in the update of a row. A message hides no field, because only its fields can tell a copy of the handled
 * message from a new one.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { CollectionErrorDetails } from "../../errors/errors.ts"
import { isUnchecked } from "../../schemas/structure/parts.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import { mayHoldStored, writtenOver } from "../../schemas/unknownFields/rewritten.ts"
import { withoutSurplus } from "../../schemas/validation/declaredNames.ts"
import { run } from "../../schemas/validation/steps.ts"
import { validatedNow, type Wait } from "../../schemas/validation/validated.ts"

/** The stored message that a job is handling, and its schema. */
export interface Origin {
  readonly schema: Schema
  readonly stored: unknown
}

/** Holds the message of the current job. It is created on first use, because a browser has no AsyncLocalStorage. */
let handled: AsyncLocalStorage<Origin | undefined> | undefined

/**
 * Runs `body` with `origin` as the message that is being handled. A sent message has no key under which an earlier
 * value is stored, so it is compared with the message of the sending job instead.
 */
export const handling = <A>(origin: Origin | undefined, body: () => A): A => {
  if (origin === handled?.getStore()) return body()
  handled ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<Origin | undefined>()
  return handled.run(origin, body)
}

/** Works like `validatedNow`, but always returns a promise. */
export const sentValue = async <A>(
  schema: Schema,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: unknown) => A,
  wait: Wait
): Promise<A> => {
  const job = handled?.getStore()
  const stored = job?.schema === schema ? job.stored : undefined
  const isNew = isUnchecked(schema) || (stored === undefined && !mayHoldStored(schema, withoutSurplus(schema, value)))
  if (isNew) return validatedNow(schema, value, details, use, wait)
  const output = run(writtenOver({ schema }, stored, value, details))
  return use(output instanceof Promise ? await wait(output) : output)
}
