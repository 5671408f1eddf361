/** Checks the value of a `send`. A message that is sent again keeps the parts that it passes on, as a row does. */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { CollectionErrorDetails } from "../common/errors.ts"
import { orElse } from "../schemas/compare.ts"
import { hasStamps, type Origin } from "../schemas/origins.ts"
import type { Schema } from "../schemas/parts.ts"
import { closestOf, mayBePassedOn, provenBaseOf, replacing } from "../schemas/passedOn.ts"
import { run, type Steps } from "../schemas/steps.ts"
import { validated, type Wait } from "../schemas/validated.ts"

/** Created by the first message that needs it, because before version 24 it makes all promises of Node slower. */
let handled: AsyncLocalStorage<Origin> | undefined

/** A message has no key. So a spread is compared with the message of the job that sends it. */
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
  const origins = job?.schema === schema ? [job] : []
  if (!mayBePassedOn(schema, value) || !orElse(() => hasStamps(value) || origins.length > 0, false)) {
    return validated(schema, value, details, use, wait)
  }
  const output = run(outputOf(origins, schema, value, details))
  return use(output instanceof Promise ? await wait(output) : output)
}

function* outputOf(
  origins: ReadonlyArray<Origin>,
  schema: Schema,
  value: unknown,
  details: CollectionErrorDetails
): Steps<unknown> {
  const stored = (yield* provenBaseOf(schema, value)) ?? (yield* closestOf(origins, schema, value))?.stored
  return (yield* replacing(schema, stored, value, details)).value
}
