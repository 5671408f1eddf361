/** Decides from a schema's structure whether it rejects an input that lacks a field, before any transform runs. */
import { eachElement } from "../../format/indexPaths.ts"
import type { Part } from "../libraries/Part.ts"

const presentKinds = new Set<unknown>(["string", "number", "boolean", "bigint", "date", "null", "object", "array"])
/** A bound is needed because a union can contain itself. */
const depthMax = 24

/** Returns whether the part certainly rejects every input in which the path, or one of its parents, is absent. */
export const requiresInput = (part: Part | undefined, path: ReadonlyArray<string>, depth = 0): boolean => {
  if (part === undefined || depth > depthMax || part.isOpaque || part.mayRepair) return false
  const { element, fields, hasTransform, input = part.members, kind, literals } = part
  const [step, ...rest] = path
  if (literals?.includes(undefined)) return false
  if (input !== undefined) {
    // A field with a transform can be optional in its input alone, which the parts of Effect do not show.
    if (hasTransform && step === undefined) return false
    return input.every((one) => requiresInput(one(), path, depth + 1))
  }
  if (step === undefined) return literals !== undefined || presentKinds.has(kind)
  if (step === eachElement) return !part.items?.length && requiresInput(element?.(), rest, depth + 1)
  const field = fields?.find(({ name }) => name === step)
  return field?.isOptional !== true && requiresInput(field?.part(), rest, depth + 1)
}
