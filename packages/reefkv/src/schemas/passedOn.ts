/** Finds the read that the value of a `put` or a `send` was made from, so that rewritten.ts applies to it as to an update. */

import { expandsBeyond, shown } from "@reefkv/format/internal"
import { type CollectionErrorDetails, errorIn } from "../common/errors.ts"
import { orElse } from "./compare.ts"
import { type Leaf, marksOf, partsOf } from "./leaves.ts"
import { hasOrigins, isAtRisk, type Origin, outlineOf, stampOf } from "./origins.ts"
import { isUnchecked, type Schema } from "./parts.ts"
import { rewritten } from "./rewritten.ts"
import { awaited, type Steps } from "./steps.ts"
import type { Rewritten } from "./transformedOnce.ts"
import { isFields } from "./withDefaults.ts"

export const isFresh = (name: string, options: { readonly fresh?: boolean } | undefined): boolean => {
  const fresh = options?.fresh
  if (fresh === undefined || typeof fresh === "boolean") return fresh === true
  throw errorIn(name, `fresh must be true or false, this is ${shown(fresh)}`)
}

/** False if the value can be validated as fresh input. That also reports a value that is too large or cannot be read. */
export const mayBePassedOn = (schema: Schema, value: unknown): boolean =>
  hasOrigins() && !isUnchecked(schema) && orElse(() => !expandsBeyond(value) && isAtRisk(schema, value), false)

export interface Base<O extends Origin = Origin> {
  readonly origin: O
  readonly stored: unknown
  /** The unknown and the transformed parts that the value has in common with `stored`. */
  readonly shared: ReadonlyArray<Leaf>
}

export const marksIn = (schema: Schema, value: unknown): Set<Leaf> => new Set(marksOf(outlineOf(schema), value, true))

/** The first of the origins with the most in common. */
export function* closestOf<O extends Origin>(
  origins: ReadonlyArray<O>,
  schema: Schema,
  value: unknown
): Steps<Base<O> | undefined> {
  if (origins.length === 0) return undefined
  const marks = marksIn(schema, value)
  let best: Base<O> | undefined
  for (const origin of origins) {
    const stored = yield* awaited(origin.value())
    const shared = [...marksIn(schema, stored)].filter((mark) => marks.has(mark))
    if (shared.length > (best?.shared.length ?? 0)) best = { origin, stored, shared }
    if (shared.length === marks.size) break
  }
  return best
}

/** The value of the read that is proven by an object: the row itself, or one that a spread of all its fields has brought along. */
export function* provenBaseOf(schema: Schema, value: unknown): Steps<unknown> {
  const own = stampOf(value)
  if (own?.number === 0 && own.origin.schema === schema) return yield* awaited(own.origin.value())
  if (!isFields(value)) return undefined
  const origins = new Set(partsOf(value).flatMap((part) => stampOf(part)?.origin ?? []))
  const base = yield* closestOf(
    [...origins].filter((origin) => origin.schema === schema),
    schema,
    value
  )
  const names = Object.keys(value)
  return isFields(base?.stored) && Object.keys(base.stored).every((name, i) => names[i] === name)
    ? base.stored
    : undefined
}

/** Unlike an update, it replaces the whole value, so it inherits no field that it leaves out. */
export const replacing = (
  schema: Schema,
  stored: unknown,
  value: unknown,
  details: CollectionErrorDetails
): Steps<Rewritten> => rewritten(schema, stored, () => value, false, details)
