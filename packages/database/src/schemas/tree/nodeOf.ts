/** Builds the nodes of a schema's tree, and derives their input side and their output side from their forms. */
import {
  type AbsentType,
  basicTypeOf,
  byName,
  type Field,
  type Form,
  formOf,
  isContainerType,
  type SchemaNode,
  type Stated
} from "./SchemaNode.ts"

/**
 * The most wrappers, unions and lazy schemas that are followed for one output. A limit is needed because a lazy union can
 * create a new schema at each level.
 */
const nestingMax = 64
let nesting = 0

const unknown: ReadonlyArray<Form> = [formOf({ type: "unknown" })]

class LazyNode implements SchemaNode {
  private readonly read: () => Stated
  private ownForm: Form | undefined
  private ownInputs: ReadonlyArray<Form> | undefined
  private ownOutputs: ReadonlyArray<Form> | undefined

  constructor(read: () => Stated) {
    this.read = read
  }

  get form(): Form {
    this.ownForm ??= formOf(this.read())
    return this.ownForm
  }

  get inputs(): ReadonlyArray<Form> {
    if (this.ownInputs !== undefined) return this.ownInputs
    const { form } = this
    // Start with no alternatives, so that a union that contains itself does not recurse forever.
    this.ownInputs = []
    this.ownInputs = inputsOf(form).map((one) => enclosedBy(form, one))
    return this.ownInputs
  }

  get outputs(): ReadonlyArray<Form> {
    if (this.ownOutputs !== undefined || nesting >= nestingMax) return this.ownOutputs ?? unknown
    this.ownOutputs = unknown
    nesting += 1
    try {
      this.ownOutputs = outputsOf(this.form)
    } finally {
      nesting -= 1
    }
    return this.ownOutputs
  }
}

/** Returns a node that calls `read` at its first use. */
export const nodeOf = (read: () => Stated): SchemaNode => new LazyNode(read)

export const anything: SchemaNode = nodeOf(() => ({ type: "unknown" }))

/** Returns a node that has these outputs, and no input. */
export const nodeReturning = (outputs: () => ReadonlyArray<Form>): SchemaNode =>
  nodeOf(() => ({ type: "union", members: [], adds: outputs() }))

const literalOf = (literal: unknown): Form => {
  const type = basicTypeOf(literal)
  const isScalar = type !== undefined && (literal === null || typeof literal !== "object")
  return formOf(isScalar ? { type, isLiteral: true, literal } : { type: "unknown" })
}

/** Returns the alternative for all values of a type without parts, or a qualifier. */
export const anyOfType = (type: Form["type"]): Form =>
  type === "null" || type === "undefined" ? literalOf(type === "null" ? null : undefined) : formOf({ type })

const inputsOf = (form: Form): ReadonlyArray<Form> => {
  const { accepts = [], fields, from = form.members, isLoose = false, items, keys, literals, rest, type } = form
  if (from !== undefined) return [...from.flatMap((node) => node.inputs), ...accepts.map(literalOf)]
  if (literals !== undefined) return literals.map(literalOf)
  if (isContainerType(type)) return [formOf({ type, items, rest: rest ?? anything })]
  if (type !== "object") return [anyOfType(type)]
  // A record whose keys are an enum knows only these keys.
  if (keys?.inputs.every(({ isLiteral }) => isLiteral)) {
    const listed = keys.inputs.map(({ literal }) => ({ name: String(literal), node: rest ?? anything }))
    return [formOf({ type, fields: byName(listed) })]
  }
  return [formOf({ type, fields, isLoose, rest: form.isOpen ? anything : rest })]
}

/** An input has the `schema` and `mayRepair` of the outermost form at its position, and the transforms of all forms. */
const enclosedBy = (form: Form, input: Form): Form => ({
  ...input,
  schema: form.schema,
  mayRepair: form.mayRepair,
  ...(form.type === "intersection" && { isSide: true }),
  ...(form.isOpaque && { isOpaque: true }),
  ...((form.isCoercing || form.mayRepair) && { isCoercing: true }),
  ...(form.mayRepair && form.hasTransform && { isPreprocessed: true }),
  ...(form.hasTransform && { hasTransform: true, isTidied: form.isTidied === true })
})

const outputsOf = (form: Form): ReadonlyArray<Form> => {
  const { adds = [], after, isInteger, removes = [], to } = form
  const last = to?.outputs ?? statedOutputsOf(form)
  const kept = (after ? asLaterStep(after.outputs, last) : last).filter(
    (one) => !removes.some((type) => type === one.type)
  )
  return [...kept, ...adds].map((one) => (isInteger && one.type === "number" ? { ...one, isInteger } : one))
}

const statedOutputsOf = (form: Form): ReadonlyArray<Form> => {
  const { fields, inner = [], isAnyObject = false, items, literals, members = inner, type } = form
  if (literals !== undefined) return literals.map(literalOf)
  if (type === "union") return members.flatMap((member) => member.outputs)
  if (type === "intersection") return intersectionOf(members)
  const rest = form.isRestPartial ? anything : (form.rest ?? anything)
  if (type === "object") return [formOf({ type, fields: byName(fields.values().map(withAbsence)), isAnyObject, rest })]
  return [isContainerType(type) ? formOf({ type, items, rest }) : anyOfType(type)]
}

const withAbsence = (field: Field): Field => {
  const { ifAbsent, name, node } = field
  return ifAbsent === undefined ? field : { name, node: nodeReturning(() => [...node.outputs, anyOfType(ifAbsent)]) }
}

/** The output of an intersection is unknown unless all sides are objects. */
const intersectionOf = (sides: ReadonlyArray<SchemaNode>): ReadonlyArray<Form> => {
  const all = sides.flatMap((side) => side.outputs)
  const objects = all.filter(({ type }) => type === "object")
  const overwrites = all.filter(({ type }) => type === "overwritten")
  if (all.length - overwrites.length !== sides.length || objects.length !== sides.length) return unknown
  const fields = byName(objects.flatMap((object) => [...object.fields.values()]))
  return [formOf({ type: "object", fields, rest: anything }), ...overwrites]
}

const absentTypes: ReadonlyArray<AbsentType> = ["undefined", "null"]

const allows = (one: Form, absent: AbsentType): boolean =>
  one.type === "unknown" ||
  one.type === absent ||
  (one.type === "default" && absent === "undefined") ||
  (one.type === "not required" && one.absent === absent)

/**
 * Returns the outputs of a pipe, a codec or a transform. The last step declares the types. But a value at any depth
 * counts as required only if the earlier steps require it too, because a step can supply what its input lacks.
 */
const asLaterStep = (before: ReadonlyArray<Form>, last: ReadonlyArray<Form>): ReadonlyArray<Form> => {
  const earlier = before.flatMap((one) => (one.type === "unknown" ? (one.after?.outputs ?? one) : one))
  const own = last.map((one) => {
    if (one.type === "unknown") return formOf({ type: "unknown", after: nodeReturning(() => earlier) })
    return one.rest === undefined ? one : withEarlierParts(earlier, one)
  })
  const accepted = absentTypes.filter((absent) => earlier.some((one) => allows(one, absent)))
  return [...own, ...accepted.map((absent) => formOf({ type: "not required", absent }))]
}

const withEarlierParts = (earlier: ReadonlyArray<Form>, last: Form): Form => {
  const parents = earlier.filter(({ type }) => type === last.type)
  // An earlier value of another type, such as a JSON string, says nothing about which nested values are required.
  const isStated = parents.length > 0 && !earlier.some(({ type }) => type === "unknown")
  const merged = (part: SchemaNode, partOf: (parent: Form) => ReadonlyArray<Form>): SchemaNode =>
    nodeReturning(() => asLaterStep(isStated ? parents.flatMap(partOf) : unknown, part.outputs))
  const restOf = ({ rest = anything }: Form) => rest.outputs
  const fields = last.fields.values().map(({ name, node }) => ({
    name,
    // A field that the earlier step covers only as a record key is optional, because no key of a record is required.
    node: merged(node, (parent) => parent.fields.get(name)?.node.outputs ?? [...restOf(parent), anyOfType("undefined")])
  }))
  const items = last.items.map((item, at) => merged(item, (parent) => parent.items[at]?.outputs ?? restOf(parent)))
  return { ...last, fields: byName(fields), items, rest: merged(last.rest ?? anything, restOf) }
}
