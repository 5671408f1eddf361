/**
 * Validates the value of a `send`. If a handler sends parts of its own message again, those parts are kept as they are
 * stored, as in the update of a row.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { CollectionErrorDetails } from "../errors/errors.ts"
import { carriesBases } from "../schemas/bases.ts"
import { type DroppedField, droppedFields } from "../schemas/droppedFields.ts"
import type { Schema } from "../schemas/parts.ts"
import { mayHaveUnknowns } from "../schemas/quickChecks.ts"
import { inputFor, rewritten } from "../schemas/rewritten.ts"
import { run } from "../schemas/steps.ts"
import { separateSurplus, withSurplus } from "../schemas/surplus.ts"
import { validated, type Wait } from "../schemas/validated.ts"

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

/**
 * Works like `validated`. `onDropped` receives the stored fields that the schema does not know, and that the value has
 * but the sent message lacks.
 */
export const sentValue = async <A>(
  schema: Schema,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: unknown) => A,
  wait: Wait,
  onDropped: (dropped: ReadonlyArray<DroppedField>) => void
): Promise<A> => {
  const job = handled?.getStore()
  const stored = job?.schema === schema ? job.stored : undefined
  const { surplus, value: declared } = separateSurplus(schema, value)
  const copy = inputFor(schema, declared)
  const hasBases = carriesBases(copy)
  if (copy === undefined || (stored === undefined && !hasBases)) return validated(schema, value, details, use, wait)
  const output = run(rewritten({ schema }, stored, withSurplus(copy, surplus), { isPut: true }, details))
  const message = use(output instanceof Promise ? await wait(output) : output)
  // A message replaces no stored value, so stored fields can be lost only if the value contains objects that a read has
  // returned.
  if (!hasBases || !mayHaveUnknowns(schema, copy)) return message
  const dropped = run(droppedFields({ source: { schema }, stored: undefined, given: copy, result: message }))
  onDropped(dropped instanceof Promise ? await wait(dropped) : dropped)
  return message
}
