/** The basic types that a field can have in the output of a schema. */

import { eachElement } from "../../format/indexPaths.ts"
import { treeOf } from "../libraries/treeOf.ts"
import { anyOfType } from "../tree/nodeOf.ts"
import type { Schema } from "../tree/Schema.ts"
import { type BasicType, basicTypesOf, type Form } from "../tree/SchemaNode.ts"

const outputsBelow = ({ fields, items, rest, type }: Form, step: string): ReadonlyArray<Form> => {
  if (rest === undefined) return [anyOfType(type === "unknown" ? "unknown" : "undefined")]
  if (type === "object") return (fields.get(step)?.node ?? rest).outputs
  return step === eachElement ? [...items, rest].flatMap((element) => element.outputs) : [anyOfType("unknown")]
}

/**
 * Returns the basic types of a field, or undefined if the schema does not declare them. `path` has the names of fields,
 * and `eachElement` for the elements of an array or a set. The types include "undefined" if the field or one of its
 * parents may be absent.
 */
export const basicTypesAt = (schema: Schema, path: ReadonlyArray<string>): ReadonlySet<BasicType> | undefined => {
  const outputs = path.reduce(
    (parents, step) => parents.flatMap((parent) => outputsBelow(parent, step)),
    treeOf(schema).outputs
  )
  return outputs.some(({ type }) => type === "unknown") ? undefined : new Set(basicTypesOf(outputs))
}
