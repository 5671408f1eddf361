/** Checks the value of a `send`. A message that is sent again keeps the parts that it passes on, as a row does. */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { RecentReads } from "../collections/shapes/RecentReads.ts"
import type { CollectionErrorDetails } from "../common/errors.ts"
import { type Base, carriesBases } from "../schemas/bases.ts"
import { type DroppedField, droppedFields } from "../schemas/droppedFields.ts"
import { inputOutlineOf } from "../schemas/inputOutlineOf.ts"
import { anything } from "../schemas/Outline.ts"
import { memoized } from "../schemas/Part.ts"
import type { Schema } from "../schemas/parts.ts"
import { mayHaveUnknowns } from "../schemas/quickChecks.ts"
import { inputFor, rewritten } from "../schemas/rewritten.ts"
import { run } from "../schemas/steps.ts"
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
  recentReads: RecentReads,
  onDropped: (dropped: ReadonlyArray<DroppedField>) => void
): Promise<A> => {
  const job = handled?.getStore()
  const stored = job?.schema === schema ? job.stored : undefined
  const given = inputFor(schema, value)
  if (given === undefined) return validated(schema, value, details, use, wait)
  let message: A
  if (stored === undefined && !carriesBases(given)) message = await validated(schema, value, details, use, wait)
  else {
    const output = run(rewritten({ schema }, stored, given, { isPut: true }, details))
    message = use(output instanceof Promise ? await wait(output) : output)
  }
  if (!mayHaveUnknowns(schema, given)) return message
  // A message replaces nothing, so only the fields that the program passes on can be dropped.
  const reads = () => [...(job === undefined ? [] : [baseOfJob(job)]), ...recentReads.bases()]
  const dropped = run(droppedFields({ source: { schema }, stored: undefined, given, result: message, reads }))
  onDropped(dropped instanceof Promise ? await wait(dropped) : dropped)
  return message
}

const baseOfJob = memoized(
  ({ schema, stored }: Origin): Base => ({ source: { schema }, stored, outline: inputOutlineOf(schema) ?? anything })
)
