/** The basic types that a field can have in the output of a schema. */
import { eachElement } from "../../format/indexPaths.ts"
import type { Schema } from "../libraries/Part.ts"
import { type BasicType, basicTypesOf, type Output } from "./Output.ts"
import { statedOutputsOf } from "./statedOutputs.ts"

const outputsBelow = (output: Output, step: string): ReadonlyArray<Output> => {
  if (output.type === "object") return (output.fields.get(step) ?? output.rest)()
  if (!("rest" in output)) return [{ type: output.type === "unknown" ? "unknown" : "undefined" }]
  if (step !== eachElement) return [{ type: "unknown" }]
  return [...(output.items ?? []), output.rest].flatMap((element) => element())
}

/**
 * Returns the basic types of a field, or undefined if the schema does not declare them. `path` has the names of fields,
 * and `eachElement` for the elements of an array or a set. The types include "undefined" if the field or one of its
 * parents may be absent.
 */
export const basicTypesAt = (schema: Schema, path: ReadonlyArray<string>): ReadonlySet<BasicType> | undefined => {
  const outputs = path.reduce(
    (parents, step) => parents.flatMap((parent) => outputsBelow(parent, step)),
    statedOutputsOf(schema)()
  )
  return outputs.some(({ type }) => type === "unknown") ? undefined : new Set(basicTypesOf(outputs))
}
