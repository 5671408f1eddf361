/** Reads valibot schemas. Source: valibot.dev/api, the properties of each schema. */
import { anyOfType, anything, nodeOf } from "../tree/nodeOf.ts"
import { formOf, type SchemaNode, type Stated } from "../tree/SchemaNode.ts"
import {
  around,
  called,
  fieldsOf,
  listOf,
  type Node,
  nodeAt,
  orderedKinds,
  type Reader,
  readerWith,
  typeNamed
} from "./reader.ts"

/** The pipe of an optional field does not run if the field is absent. */
const staysAbsent = ({ default: given, type }: Node): boolean =>
  given === undefined && ["optional", "exact_optional", "nullish"].includes(String(type))

const structureOf = (kind: string, node: Node): Stated => {
  const rest = valibot.maybe(node["rest"] ?? node["item"] ?? node["value"])
  if (node["entries"] !== undefined) {
    const fields = fieldsOf(valibot, node["entries"], staysAbsent)
    return { type: "object", fields, rest, isOpen: kind === "loose_object", isExact: true }
  }
  // A plain tuple removes further items.
  if (node["items"] !== undefined)
    return { type: "array", isTuple: true, items: valibot.all(node["items"]), rest, isCoercing: kind === "tuple" }
  if (node["wrapped"] !== undefined) {
    // `nullable` and `nullish` replace null with their default.
    const isCoercing = kind.startsWith("null") && node["default"] !== undefined
    return { ...wrapperOf(kind, node, valibot.of(node["wrapped"])), isCoercing, isExact: true }
  }
  switch (kind) {
    case "array":
    case "set":
      return { type: kind, rest, isExact: true }
    case "record":
    case "map":
      return { type: kind === "map" ? kind : "object", keys: valibot.of(node["key"]), rest }
    case "union":
    case "variant":
    case "intersect":
      return { type: kind === "intersect" ? "intersection" : "union", members: valibot.all(node["options"]) }
    case "picklist":
    case "enum":
    case "literal":
      return { type: "enum", literals: listOf(node["options"] ?? [node["literal"]]), isExact: true }
    case "lazy": {
      // A getter with a parameter chooses the schema by the input, so it cannot be called without an input.
      if (nodeAt(node, "getter")["length"] !== 0) return { type: "unknown", hasTransform: true, isOpaque: true }
      const chosen = called(node["getter"])
      const to = chosen instanceof Promise ? anything : valibot.of(chosen)
      return { type: "wrapper", from: [to], to, isIndivisible: true }
    }
    default:
      return { type: typeNamed(kind), isExact: orderedKinds.includes(kind) }
  }
}

const wrapperOf = (kind: string, node: Node, inner: SchemaNode): Stated => {
  const wrapper = around(inner)
  const absent = anyOfType(node["default"] === undefined ? "undefined" : "default")
  switch (kind) {
    case "optional":
    case "exact_optional":
    case "undefinedable":
      return { ...wrapper, accepts: [undefined], adds: [absent] }
    case "nullable": {
      // A default replaces null, unless it is null or a function that may return null.
      const staysNull = (node["default"] ?? null) === null || typeof node["default"] === "function"
      const ofNull = staysNull ? anyOfType("null") : formOf({ type: "not required", absent: "null" })
      return { ...wrapper, accepts: [null], adds: [ofNull] }
    }
    case "nullish":
      return { ...wrapper, accepts: [null, undefined], adds: [anyOfType("null"), absent] }
    case "non_optional":
      return { ...wrapper, removes: ["undefined"] }
    case "non_nullable":
      return { ...wrapper, removes: ["null"] }
    case "non_nullish":
      return { ...wrapper, removes: ["null", "undefined"] }
    default:
      return { ...wrapper, to: anything }
  }
}

/** The actions that are idempotent: they leave their own output unchanged. */
const settledActions = new Set<unknown>(["brand", "flavor", "readonly", "trim", "to_lower_case", "to_upper_case"])

/** `steps` are the schemas and transformations after the first schema. */
const pipeOf = (node: Node, first: Node, steps: ReadonlyArray<Node>): Stated => {
  const actions = listOf(node["pipe"]).map(({ type }) => type)
  const last = steps.findLast(({ type }) => !settledActions.has(type)) ?? first
  // Transformations such as `to_number` and `to_date` have their output type in their name.
  const type = typeNamed(/^to_(\w+)$/.exec(String(last["type"]))?.[1])
  return {
    type: "wrapper",
    inner: valibot.all([first, ...steps.filter(({ kind }) => kind === "schema")]),
    from: [valibot.of(first)],
    after: valibot.of(first),
    to: last["kind"] === "schema" ? valibot.of(last) : nodeOf(() => ({ type })),
    isInteger: actions.includes("integer") || actions.includes("safe_integer"),
    isExact: steps.length === 0,
    hasTransform: steps.some((step) => !settledActions.has(step["type"])),
    // A raw check also runs on a value of another type, so in a union it can see the input that is meant for another
    // member.
    readsInput: node["entries"] === undefined && actions.includes("raw_check")
  }
}

export const valibot: Reader = readerWith((node) => {
  const [first, ...steps] = listOf(node["pipe"]).filter(({ kind }) => kind === "schema" || kind === "transformation")
  const mayRepair = "fallback" in node
  return {
    ...(first === undefined ? structureOf(String(node["type"]), node) : pipeOf(node, first, steps)),
    ...(mayRepair && { to: anything, after: undefined, adds: [] }),
    schema: Object(node),
    mayRepair,
    mayAdd: mayRepair || node["type"] === "lazy" || steps.some(({ kind }) => kind !== "schema")
  }
})
