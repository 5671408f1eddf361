import { nodeOf } from "../tree/nodeOf.ts"
import { byName, type SchemaNode } from "../tree/SchemaNode.ts"
import { isFields } from "./Fields.ts"

/**
 * Derives a tree from an output value, for a schema whose structure cannot be read. The schema is assumed to know the
 * fields of its output.
 */
export const treeOfValue = (value: unknown): SchemaNode =>
  nodeOf(() => {
    if (isFields(value)) {
      const fields = Object.keys(value).map((name) => ({ name, node: treeOfValue(value[name]) }))
      return { type: "object", fields: byName(fields) }
    }
    if (!(Array.isArray(value) || value instanceof Map || value instanceof Set)) return { type: "unknown" }
    const elements: ReadonlyArray<unknown> = [...value.values()]
    // Merge all elements into one object, so that a long array does not produce one alternative per element.
    const merged =
      elements.length > 0 && elements.every(isFields) && Object.fromEntries(elements.flatMap(Object.entries))
    return { type: Array.isArray(value) ? "array" : value instanceof Map ? "map" : "set", rest: treeOfValue(merged) }
  })
