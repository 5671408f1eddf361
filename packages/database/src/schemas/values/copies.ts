import { expandsBeyond } from "../../format/expansion.ts"
import { mapObjects, withBaseOf } from "./bases.ts"
import { orElse, ownCopyOf } from "./compare.ts"
import { hasParts } from "./leaves.ts"

const plainClasses = new Set<unknown>(["Object", "Array", "Map", "Set", undefined])

/** Instances of classes are not copied, because a schema may require the class. */
const isPlain = (value: object): boolean => {
  const prototype = Object.getPrototypeOf(value)
  return (
    prototype === Object.prototype || prototype === Array.prototype || plainClasses.has(prototype?.constructor?.name)
  )
}

/** Returns a deep copy whose objects keep their bases. Throws if the value has a cycle. */
export const deepCopyOf = (value: unknown): unknown => {
  if (!hasParts(value)) return ownCopyOf(value)
  return isPlain(value) ? withBaseOf(value, mapObjects(value, deepCopyOf)) : value
}

/**
 * Copies an unchecked value of the program. Returns undefined if the value is too large or cannot be read. The
 * validation then reports that problem.
 */
export const takenCopyOf = <A>(value: A): A | undefined =>
  orElse(() => (expandsBeyond(value) ? undefined : (deepCopyOf(value) as A)), undefined)
