/**
 * A stored field that the schema has converted is no valid input (../validation/conversions.ts). So a run of the schema on
 * a stored row skips the top-level fields that hold such values.
 */
import { onDemand } from "../../calls/onDemand.ts"
import { knownTreeOf } from "../libraries/treeOf.ts"
import { isFields } from "../structure/Fields.ts"
import { hasTransform } from "../structure/inputs.ts"
import type { Schema } from "../tree/Schema.ts"
import { mayBeConverted } from "../validation/conversions.ts"
import { awaited, type Steps } from "../validation/steps.ts"
import { childrenOf } from "../values/leaves.ts"

/** Few rows have a field that a write must skip. */
export const passingFieldsModule = onDemand(() => import("../libraries/passingFields.ts"))

/** Returns a variant of the schema that accepts the named fields as they are. */
export function* skipping(schema: Schema, names: ReadonlyArray<string>): Steps<Schema> {
  const { passingFields } = passingFieldsModule.loaded ?? (yield* awaited(passingFieldsModule.load()))
  return yield* awaited(passingFields(schema, names))
}

/** Returns the fields of a row that may hold a converted value. A row with its own transform has none. */
export const convertedFieldsOf = (schema: Schema, row: unknown): ReadonlyArray<string> => {
  const node = knownTreeOf(schema)
  if (node === undefined || hasTransform(node) || !isFields(row)) return []
  return childrenOf(node, row).flatMap(([name, part, inner]) =>
    inner !== undefined && mayBeConverted(inner, part) ? [String(name)] : []
  )
}
