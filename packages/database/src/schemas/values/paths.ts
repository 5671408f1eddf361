/** Follows a path of `differencesOf` through a value or a schema. */

import { knownTreeOf } from "../libraries/treeOf.ts"
import { isFields } from "../structure/Fields.ts"
import { anything } from "../tree/nodeOf.ts"
import type { Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { deepCopyOf } from "./copies.ts"
import { childNodesIn, hasParts, partAt } from "./leaves.ts"

type Path = ReadonlyArray<unknown>

export const valueAt = (value: unknown, path: Path): unknown => path.reduce(partAt, value)

/** Returns a deep copy of the value that lacks the fields at these paths. */
export const without = (value: unknown, paths: ReadonlyArray<Path>): unknown => {
  const copy = deepCopyOf(value)
  for (const path of paths) {
    const holder = valueAt(copy, path.slice(0, -1))
    if (isFields(holder)) Reflect.deleteProperty(holder, String(path.at(-1)))
  }
  return copy
}

/** Returns a deep copy of the value that has the parts of `other` at these paths, and lacks those that `other` lacks. */
export const withPartsOf = (value: unknown, other: unknown, paths: ReadonlyArray<Path>): unknown => {
  if (paths.some((path) => path.length === 0)) return deepCopyOf(other)
  const copy = deepCopyOf(value)
  for (const path of paths) {
    const [holder, step, part] = [valueAt(copy, path.slice(0, -1)), path.at(-1), deepCopyOf(valueAt(other, path))]
    if (holder instanceof Map) holder.set(step, part)
    else if (part === undefined && isFields(holder)) Reflect.deleteProperty(holder, String(step))
    else if (isFields(holder) || Array.isArray(holder)) Reflect.set(holder, String(step), part)
  }
  return copy
}

/** Returns what the schema takes as input at this path of the value, or undefined if it declares no such field. */
export const nodeAtPath = (schema: Schema, value: unknown, path: Path): SchemaNode | undefined =>
  path.reduce<SchemaNode | undefined>((node, step, at) => {
    const holder = valueAt(value, path.slice(0, at))
    return node && (hasParts(holder) ? childNodesIn(node, holder)(String(step)) : anything)
  }, knownTreeOf(schema) ?? anything)
