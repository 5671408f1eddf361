/** Checks the value of a `send`. A message that is sent again keeps the parts that it passes on, as a row does. */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { CollectionErrorDetails } from "../common/errors.ts"
import { carriesBases } from "../schemas/bases.ts"
import { type DroppedField, droppedFields } from "../schemas/droppedFields.ts"
import type { Schema } from "../schemas/parts.ts"
import { mayHaveUnknowns } from "../schemas/quickChecks.ts"
import { inputFor, rewritten } from "../schemas/rewritten.ts"
import { run } from "../schemas/steps.ts"
import { separateSurplus, withSurplus } from "../schemas/surplus.ts"
import { validated, type Wait } from "../schemas/validated.ts"

/** The message of a job. */
export interface Origin {
  readonly schema: Schema
  readonly stored: unknown
}

/** Created by the first message that needs it, because before version 24 it makes all promises of Node slower. */
let handled: AsyncLocalStorage<Origin | undefined> | undefined

/** A message has no key. So its base is the message of the job that sends it. */
export const handling = <A>(origin: Origin | undefined, body: () => A): A => {
  if (origin === handled?.getStore()) return body()
  handled ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<Origin | undefined>()
  return handled.run(origin, body)
}

/** Works like `validated`. `onDropped` gets the stored unknown fields that the value has and the message lacks. */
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
  // A message replaces nothing, so only the objects of a read can lose stored fields.
  if (!hasBases || !mayHaveUnknowns(schema, copy)) return message
  const dropped = run(droppedFields({ source: { schema }, stored: undefined, given: copy, result: message }))
  onDropped(dropped instanceof Promise ? await wait(dropped) : dropped)
  return message
}
