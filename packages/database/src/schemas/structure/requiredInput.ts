/** Decides from a schema's structure whether it rejects an input that lacks a field, before any transform runs. */
import { eachElement } from "../../format/indexPaths.ts"
import { isList, type SchemaNode } from "../tree/SchemaNode.ts"

const presentTypes = new Set<unknown>(["string", "number", "boolean", "bigint", "date", "null", "object", "array"])
/** A bound is needed because a union can contain itself. */
const depthMax = 24

/** Returns whether the node certainly rejects every input in which the path, or one of its parents, is absent. */
export const requiresInput = (node: SchemaNode | undefined, path: ReadonlyArray<string>, depth = 0): boolean => {
  if (node === undefined || depth > depthMax) return false
  const { accepts, fields, from = node.form.members, hasTransform, isOpaque, literals, mayRepair, type } = node.form
  const [step, ...rest] = path
  if (isOpaque || mayRepair || accepts?.includes(undefined)) return false
  if (from !== undefined) {
    // A field of Effect with a transform can be optional in its input alone.
    if (hasTransform && step === undefined) return false
    return from.every((one) => requiresInput(one, path, depth + 1))
  }
  if (step === undefined) return literals === undefined ? presentTypes.has(type) : !literals.includes(undefined)
  if (step === eachElement)
    return isList(node.form) && node.form.items.length === 0 && requiresInput(node.form.rest, rest, depth + 1)
  const field = fields.get(step)
  return field?.ifAbsent === undefined && requiresInput(field?.node, rest, depth + 1)
}
