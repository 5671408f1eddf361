/** Checks the value of a `send`. A message that is sent again keeps the parts that it passes on, as a row does. */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { CollectionErrorDetails } from "../common/errors.ts"
import { carriesBases } from "../schemas/bases.ts"
import type { Schema } from "../schemas/parts.ts"
import { inputFor, rewritten } from "../schemas/rewritten.ts"
import { run } from "../schemas/steps.ts"
import { validated, type Wait } from "../schemas/validated.ts"

/** The message of a job. */
export interface Origin {
  readonly schema: Schema
  readonly stored: unknown
}

/** Created by the first message that needs it, because before version 24 it makes all promises of Node slower. */
let handled: AsyncLocalStorage<Origin> | undefined

/** A message has no key. So its base is the message of the job that sends it. */
export const handling = <A>(origin: Origin | undefined, body: () => A): A => {
  if (origin === undefined) return body()
  handled ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<Origin>()
  return handled.run(origin, body)
}

/** Works like `validated`. */
export const sentValue = async <A>(
  schema: Schema,
  value: unknown,
  details: CollectionErrorDetails,
  use: (output: unknown) => A,
  wait: Wait
): Promise<A> => {
  const job = handled?.getStore()
  const stored = job?.schema === schema ? job.stored : undefined
  const given = inputFor(schema, value)
  if (given === undefined || (stored === undefined && !carriesBases(given)))
    return validated(schema, value, details, use, wait)
  const output = run(rewritten({ schema }, stored, given, { isPut: true }, details))
  return use(output instanceof Promise ? await wait(output) : output)
}
