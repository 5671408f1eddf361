/**
 * Reads Effect schemas. Source: Effect's `SchemaAST`, where a node describes the decoded value. Where the code accepts
 * two names, the second is that of Effect 3, which also has no `encoding`.
 */
import { Effect, Exit, Option } from "effect"
import { anyOfType, anything, nodeOf, nodeReturning } from "../tree/nodeOf.ts"
import { byName, type Field, type Form, type ScalarType, type SchemaNode, type Stated } from "../tree/SchemaNode.ts"
import { around, called, listOf, type Node, nodeAt, type Reader, readerWith, typeNamed } from "./reader.ts"
import { runEffect } from "./runEffect.ts"

/**
 * Returns the default of an Effect field, by running the field's getters on an absent key. This reimplements `run` of
 * Effect's `SchemaGetter`, because `open` must not load that module.
 */
const decodedAbsence = (links: ReadonlyArray<Node>): unknown => {
  const decoding = Effect.gen(function* () {
    let value = Option.none<unknown>()
    for (const link of links.toReversed()) {
      const { _tag, transform } = nodeAt(link, "transformation", "decode")
      const takesOption = String(_tag).startsWith("TransformOptional")
      if (typeof transform !== "function" || (!takesOption && Option.isNone(value))) continue
      const returned: unknown = transform(takesOption ? value : Option.getOrUndefined(value), {})
      const output = String(_tag).endsWith("Effect") ? yield* returned as Effect.Effect<unknown, unknown> : returned
      value = takesOption ? (output as Option.Option<unknown>) : Option.some(output)
    }
    return Option.getOrUndefined(value)
  })
  return runEffect(decoding, (exit) => (Exit.isSuccess(exit) ? exit.value : undefined))
}

const linksOf = (node: unknown): ReadonlyArray<Node> => listOf(nodeAt(node)["encoding"])

const isMiddleware = (link: Node): boolean => nodeAt(link, "transformation")["_tag"] === "Middleware"

const idOf = (node: Node): unknown => nodeAt(node, "annotations", "representation")["id"]

/** Effect's `Number` allows NaN, unless it has one of these built-in checks. */
const checksWithoutNaN = new Set<unknown>(["effect/schema/isFinite", "effect/schema/isInt"])

const refusesNaN = (checks: unknown): boolean =>
  listOf(checks).some((check) => checksWithoutNaN.has(idOf(check)) || refusesNaN(check["checks"]))

/** Reads an annotation of an Effect 3 node. Effect 3 uses symbols as the keys of annotations. */
const annotationOf = (node: Node, name: string): unknown =>
  Reflect.get(nodeAt(node, "annotations"), Symbol.for(`effect/annotation/${name}`))

const schemaIdOf = (name: string): symbol => Symbol.for(`effect/SchemaId/${name}`)

/** The built-in refinements of Effect 3 that rule out a basic type. */
const typesRuledOut = new Map<unknown, ScalarType>([
  ...["Int", "Finite", "NonNaN", "JsonNumber"].map((name) => [schemaIdOf(name), "NaN"] as const),
  [schemaIdOf("ValidDate"), "invalid date"]
])

/**
 * Returns the step before an Effect 3 transformation. A struct lists its renamed and defaulted fields as transformations,
 * so the defaults are taken from that list. The `to` side does not show them.
 */
const stepBefore = (node: Node): SchemaNode => {
  const changes = listOf(nodeAt(node, "transformation")["propertySignatureTransformations"])
  const changed = (input: Form): Form => {
    const fields = changes.map(({ from, to }): Field => {
      const field = input.fields.get(String(from))?.node ?? anything
      const outputs = () => field.outputs.map((one) => (one.type === "undefined" ? anyOfType("default") : one))
      return { name: String(to), node: nodeReturning(outputs) }
    })
    return { ...input, fields: byName([...input.fields.values(), ...fields]) }
  }
  return nodeReturning(() => effect.of(node["from"]).outputs.map((one) => (one.type === "object" ? changed(one) : one)))
}

const declarationOf = (node: Node): Stated => {
  const { expected, "~constructor": construct } = nodeAt(node, "annotations")
  const rest = effect.all(node["typeParameters"]).at(-1)
  if (idOf(node) === "effect/schema/Date") return { type: "date" }
  if (annotationOf(node, "SchemaId") === schemaIdOf("DateFromSelf"))
    return { type: "date", adds: [anyOfType("invalid date")] }
  // An instance of `Schema.Class` is stored as its fields.
  if ((construct ?? annotationOf(node, "Surrogate")) !== undefined) return { type: "unknown", to: rest }
  const name = expected ?? nodeAt(annotationOf(node, "TypeConstructor"))["_tag"]
  const type = name === "ReadonlyMap" ? "map" : name === "ReadonlySet" ? "set" : undefined
  if (type === undefined) return { type: "unknown" }
  // The shapes that are stored for Effect 3 count no transform inside a map or a set.
  return expected === undefined ? { type: "unknown", to: nodeOf(() => ({ type, rest })) } : { type, rest }
}

const isOptional = (node: unknown): boolean => nodeAt(node, "context")["isOptional"] === true

const fieldOf = (signature: Node): Field => {
  const { name, type } = signature
  const links = linksOf(type)
  // A required field whose encoded form is optional has a default.
  const hasDefault = links.some((link) => isOptional(link["to"]))
  return {
    name: String(name),
    node: effect.of(type),
    ifAbsent: signature["isOptional"] || isOptional(type) ? "undefined" : hasDefault ? "default" : undefined,
    make: links.length === 0 ? undefined : () => decodedAbsence(links)
  }
}

const objectOf = (node: Node): Stated => {
  const [signatures, indexes] = [listOf(node["propertySignatures"]), listOf(node["indexSignatures"])]
  const { _tag, checks } = nodeAt(indexes[0], "parameter")
  const hasAllKeys = String(_tag).startsWith("String") && checks === undefined
  return {
    type: "object",
    fields: byName(signatures.filter(({ name }) => typeof name !== "symbol").map(fieldOf)),
    rest: effect.maybe(indexes[0]?.["type"]),
    isRestPartial: indexes.length > 1 || !hasAllKeys,
    // A record removes the keys that its key schema refuses.
    isCoercing: indexes.length > 0 && (_tag !== "String" || !hasAllKeys),
    // An empty struct accepts every value except null and undefined.
    to: signatures.length + indexes.length === 0 ? anything : undefined
  }
}

const structureOf = (node: Node): Stated => {
  const unwrapped = (nodes: unknown) => effect.all(listOf(nodes).map((one) => ("_tag" in one ? one : one["type"])))
  switch (node["_tag"]) {
    case "Objects":
    case "TypeLiteral":
      return objectOf(node)
    case "Arrays":
    case "TupleType": {
      const [rest, ...trailing] = unwrapped(node["rest"])
      return { type: "array", items: unwrapped(node["elements"]), rest, isRestPartial: trailing.length > 0 }
    }
    case "Union":
      return { type: "union", members: effect.all(node["types"]) }
    case "Literal":
      return { type: "enum", literals: [node["literal"]] }
    case "Enum":
    case "Enums":
      return { type: "enum", literals: listOf(node["enums"]).map((pair) => pair["1"]) }
    case "Suspend":
      return around(effect.of(called(node["thunk"] ?? node["f"])))
    case "Refinement": {
      const ruledOut = typesRuledOut.get(annotationOf(node, "SchemaId"))
      return { type: "wrapper", to: effect.of(node["from"]), removes: ruledOut === undefined ? [] : [ruledOut] }
    }
    case "Transformation":
      return { type: "wrapper", after: stepBefore(node), to: effect.of(node["to"]) }
    case "Number":
    case "NumberKeyword":
      return { type: "number", adds: refusesNaN(node["checks"]) ? [] : [anyOfType("NaN")] }
    case "Declaration":
      return declarationOf(node)
    default:
      return { type: typeNamed(String(node["_tag"]).replace("Keyword", "").toLowerCase()) }
  }
}

export const effect: Reader = readerWith((node) => {
  const structure = structureOf(node)
  const encodings = effect.all(linksOf(node).map((link) => link["to"]))
  const input = encodings.at(-1) ?? effect.maybe(node["from"])
  const isOpaque = !("encoding" in node)
  // Middleware can replace an error by a fallback, and so supply a missing field. Effect 3 has an annotation for that.
  const mayRepair = linksOf(node).some(isMiddleware)
  const hasFallback = mayRepair || annotationOf(node, "DecodingFallback") !== undefined
  const suppliesField = listOf(node["propertySignatures"]).some(({ type }) => linksOf(type).some(isMiddleware))
  return {
    ...structure,
    ...(input && { from: [input], inner: [...encodings, ...(structure.inner ?? [])] }),
    ...(encodings.length > 0 && { after: input }),
    ...(hasFallback && { to: anything, after: undefined, adds: [] }),
    isInteger: listOf(node["checks"]).some((check) => idOf(check) === "effect/schema/isInt"),
    hasTransform: (node["encoding"] ?? node["transformation"]) !== undefined,
    mayAdd: encodings.length > 0 || isOpaque || suppliesField,
    mayRepair,
    // An empty struct strips nothing, so its checks see the whole input.
    readsInput: node["encodingChecks"] !== undefined || (structure.fields?.size === 0 && node["checks"] !== undefined),
    isOpaque,
    isIndivisible: true
  }
})
