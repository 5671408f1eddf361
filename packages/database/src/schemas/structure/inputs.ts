/** Questions about the input side of a node: which fields and values a schema knows. */

import { anything } from "../tree/nodeOf.ts"
import { type ContainerType, type Form, formOf, isContainerType, type SchemaNode } from "../tree/SchemaNode.ts"
import { isFields } from "./Fields.ts"

const samples = new Map<Form["type"], readonly [unknown, unknown]>([
  ["string", ["", "a"]],
  ["number", [0, 1]],
  ["boolean", [false, true]],
  ["bigint", [0n, 1n]]
])

/** Returns whether the input is any value of a primitive type. Further checks of the schema are ignored. */
export const isPrimitive = ({ isLiteral, type }: Form): boolean => isLiteral !== true && samples.has(type)

/** Returns whether the input is a literal or of a primitive type. */
export const isSimple = ({ isLiteral, type }: Form): boolean => isLiteral === true || samples.has(type)

/** Returns whether the input says nothing about the parts of a value, so that all of them count as known. */
export const isAny = (input: Form): boolean =>
  input.type !== "object" && !isContainerType(input.type) && !isSimple(input)

export const isOpen = (node: SchemaNode): boolean => node.inputs.some(isAny)

export const hasTransform = (node: SchemaNode): boolean => node.inputs.some((one) => one.hasTransform === true)

export const objectInputsOf = (node: SchemaNode): ReadonlyArray<Form> =>
  node.inputs.filter(({ type }) => type === "object")

/** Returns the nodes of the fields and elements of an input. */
export const nodesIn = ({ fields, items, rest }: Form): ReadonlyArray<SchemaNode> => [
  ...Array.from(fields.values(), ({ node }) => node),
  ...items,
  ...(rest === undefined ? [] : [rest])
]

/** Unlike a union of the schema, this node leaves each input with the `schema` of its member. */
const oneOf = (members: ReadonlyArray<SchemaNode>): SchemaNode => ({
  get form() {
    return formOf({ type: "union", members })
  },
  get inputs() {
    return members.flatMap((member) => member.inputs)
  },
  get outputs() {
    return members.flatMap((member) => member.outputs)
  }
})

/** Returns the values of the alternatives, or undefined unless all of them are literals. */
export const literalsIn = (side: ReadonlyArray<Form> = []): ReadonlyArray<unknown> | undefined =>
  side.length > 0 && side.every(({ isLiteral }) => isLiteral) ? side.map(({ literal }) => literal) : undefined

/**
 * Returns the inputs that can describe the object. In a discriminated union, that is only the member with the object's
 * tag, if there is one.
 */
export const variantsOf = (node: SchemaNode, value: Record<string, unknown>): ReadonlyArray<Form> => {
  const { inputs } = node
  if (inputs.length === 1 && inputs[0]?.type === "object") return inputs
  const objects = objectInputsOf(node)
  const [first, second] = objects
  if (first === undefined || second === undefined) return objects
  for (const name of first.fields.keys()) {
    const tags = objects.map(({ fields }) => literalsIn(fields.get(name)?.node.inputs))
    const all = tags.flat()
    if (tags.includes(undefined) || new Set(all).size < all.length) continue
    // An absent tag selects no member, because the tag can have a default.
    if (value[name] !== undefined) return objects.filter((_, i) => tags[i]?.includes(value[name]))
  }
  return objects
}

/** Returns whether `stored` is an object that can be of the same member of a union as `value`. */
export const isSameVariant = (node: SchemaNode, stored: unknown, value: Record<string, unknown>): boolean => {
  const variants = variantsOf(node, value)
  if (!isFields(stored) || objectInputsOf(node).length === 0) return isFields(stored)
  return variantsOf(node, stored).some((one) => variants.includes(one))
}

/** Returns whether each of two objects has only the declared fields of some members of a union, and no member fits both. */
export const areOtherMembers = (node: SchemaNode, a: unknown, b: unknown): boolean => {
  const objects = objectInputsOf(node)
  if (objects.length < 2 || objects.some(({ isSide }) => isSide) || !isFields(a) || !isFields(b)) return false
  const membersOf = (value: Record<string, unknown>) => {
    const declared = Object.keys(value).filter((name) => value[name] !== undefined && fieldIn(objects, name))
    return objects.filter((one) => declared.every((name) => fieldIn([one], name)))
  }
  const [ours, theirs] = [membersOf(a), membersOf(b)]
  return ours.length > 0 && theirs.length > 0 && !ours.some((one) => theirs.includes(one))
}

/** Returns the node of a field, or undefined if none of the variants knows the field. */
export const fieldIn = (variants: ReadonlyArray<Form>, name: string): SchemaNode | undefined => {
  const [only] = variants
  if (variants.length <= 1) return only?.fields.get(name)?.node ?? only?.rest
  const found = variants.flatMap(({ fields, rest }) => fields.get(name)?.node ?? rest ?? [])
  return found.length === 0 ? undefined : oneOf(found)
}

/** Returns the node of the elements of an array, a map or a set. */
export const elementIn = (node: SchemaNode, type: ContainerType, index = 0): SchemaNode => {
  const found: Array<SchemaNode> = []
  for (const input of node.inputs) if (input.type === type) found.push(input.items[index] ?? input.rest ?? anything)
  return found.length > 1 ? oneOf(found) : (found[0] ?? anything)
}

/**
 * Returns whether the value probably comes from a newer, wider schema: it is an unknown member of an enum or of a
 * union, or an unexpected null.
 */
export const isForeign = (node: SchemaNode, value: unknown): boolean => {
  if (value === undefined || isOpen(node)) return false
  if (isFields(value)) return objectInputsOf(node).length > 1 && variantsOf(node, value).length === 0
  if (typeof value === "object" && value !== null) return false
  const { inputs } = node
  if (inputs.some((one) => (one.isLiteral ? one.literal === value : isPrimitive(one) && one.type === typeof value)))
    return false
  // A value of an entirely different type does not count. It predates a change of the schema that needs a migration.
  return value === null || inputs.some(({ isLiteral, literal }) => isLiteral && typeof literal === typeof value)
}

/** How deep a sample of a recursive schema goes. */
const sampleDepthMax = 8

/** Returns a value that the schema probably accepts. Each `attempt` chooses different inputs. */
export const sampleOf = ({ inputs }: SchemaNode, attempt: number, depth = 0): unknown => {
  if (depth > sampleDepthMax || (depth > 0 && inputs.some(({ type }) => type === "undefined"))) return undefined
  const input = inputs[attempt % inputs.length]
  if (input === undefined || input.isLiteral) return input?.literal
  const { fields, items, type } = input
  if (type === "array") return items.map((item) => sampleOf(item, attempt, depth + 1))
  if (type === "map" || type === "set") return type === "map" ? new Map() : new Set()
  if (type !== "object") return samples.get(type)?.[attempt % 2]
  const entries = Array.from(fields, ([name, { node }]) => [name, sampleOf(node, attempt, depth + 1)])
  return Object.fromEntries(entries.filter(([, sample]) => sample !== undefined))
}
