/**
 * Reads the output type that a schema declares, without running a refinement or a transform. The result may allow more
 * than the schema does, but never less: anything that this module does not understand is "unknown".
 */

import {
  called,
  hasCustomOverwrite,
  linksOf,
  listOf,
  type Node,
  nodeAt,
  settledActions,
  zodKindOf
} from "../libraries/libraries.ts"
import { memoized, type Schema } from "../libraries/Part.ts"
import { asLaterStep } from "./laterStep.ts"
import {
  anything,
  intersectionOf,
  literals,
  named,
  type ObjectOutput,
  type Output,
  type Outputs,
  objectOf,
  optional,
  type ScalarType,
  scalars,
  unknown,
  without
} from "./Output.ts"

/**
 * The most wrappers, unions and lazy schemas that are followed for one value. A limit is needed because a union can
 * contain itself.
 */
const nestingMax = 64
let nesting = 0

/** Returns whether a zod, valibot, arktype or Effect node restricts a number to integers. */
const saysInteger = (node: Node): boolean =>
  node["isInt"] === true ||
  listOf(node["pipe"]).some(({ type }) => type === "integer" || type === "safe_integer") ||
  nodeAt(node, "inner")["divisor"] !== undefined ||
  listOf(node["checks"]).some((check) => nodeAt(check, "annotations", "representation")["id"] === "effect/schema/isInt")

const readerWith = (read: (node: Node) => ReadonlyArray<Output>): ((node: unknown) => Outputs) => {
  const outputsAt = memoized((node: Node): Outputs => {
    let outputs: ReadonlyArray<Output> | undefined
    return () => {
      if (outputs !== undefined || nesting >= nestingMax) return outputs ?? unknown
      outputs = unknown
      nesting += 1
      try {
        outputs = read(node).map((one) =>
          one.type === "number" && saysInteger(node) ? { ...one, isInteger: true } : one
        )
      } finally {
        nesting -= 1
      }
      return outputs
    }
  })
  return (node) => (node === undefined || node === null ? anything : outputsAt(nodeAt(node)))
}

/** Reads zod schemas. Source: zod.dev/packages/core, `_zod.def`. Zod 3 has nearly the same properties in `_def`. */
const zod: (node: unknown) => Outputs = readerWith((node) => {
  const def = nodeAt(nodeAt(node, "_zod")["def"] ?? node["_def"])
  const outputs = zodOutputs(zodKindOf(node), def)
  return hasCustomOverwrite(node) ? [...outputs, { type: "overwritten" }] : outputs
})

const zodOutputs = (kind: string, def: Node): ReadonlyArray<Output> => {
  const inner = zod(def["innerType"])
  switch (kind) {
    case "object": {
      const shape = Object.entries(nodeAt(called(def["shape"])))
      const fields = shape.map(([name, field]) => {
        const isOptional = nodeAt(field, "_zod")["optout"] === "optional"
        return [name, isOptional ? optional(zod(field)) : zod(field)] as const
      })
      return [objectOf(fields, zod(def["catchall"]))]
    }
    case "record":
      return [objectOf([], def["mode"] === "loose" ? anything : zod(def["valueType"]))]
    case "array":
      return [{ type: kind, rest: zod(def["element"] ?? def["type"]) }]
    case "tuple":
      return [{ type: "array", items: listOf(def["items"]).map(zod), rest: zod(def["rest"]) }]
    case "map":
    case "set":
      return [{ type: kind, rest: zod(def["valueType"]) }]
    case "union":
    case "discriminatedunion":
      return listOf(def["options"]).flatMap((option) => zod(option)())
    case "intersection":
      return intersectionOf([zod(def["left"]), zod(def["right"])])
    case "enum":
    case "nativeenum":
    case "literal":
      return literals(Object.values(def["entries"] ?? def["values"] ?? [def["value"]]))
    case "optional":
      return optional(inner)()
    case "nullable":
      return [...inner(), { type: "null" }]
    case "nonoptional":
      return without(inner, "undefined")
    case "default":
      return [...without(inner, "undefined"), { type: "default", make: () => called(def["defaultValue"]) }]
    case "prefault":
      return [...inner(), { type: "default" }]
    case "readonly":
      return inner()
    case "branded":
      return zod(def["type"])()
    case "lazy":
      return zod(called(def["getter"]))()
    case "pipe":
    case "pipeline":
      return asLaterStep(zod(def["in"]), zod(def["out"])())
    case "effects":
      return zodEffectOutputs(nodeAt(def, "effect")["type"], zod(def["schema"]))
    case "string":
    case "boolean":
      return def["coerce"] === true ? asLaterStep(anything, named(kind)) : named(kind)
    case "number":
    case "date":
      // These coercions convert null to 0, and refuse undefined.
      return def["coerce"] === true ? asLaterStep(() => scalars("null"), named(kind)) : named(kind)
    default:
      return named(kind)
  }
}

/** Returns the outputs of zod 3's kind "effects", which covers transforms, `preprocess` and refinements. */
const zodEffectOutputs = (type: unknown, inner: Outputs): ReadonlyArray<Output> => {
  if (type === "transform") return asLaterStep(inner, unknown)
  return type === "preprocess" ? asLaterStep(anything, inner()) : inner()
}

/** Reads valibot schemas. Source: valibot.dev/api, the properties of each schema. */
const valibot: (node: unknown) => Outputs = readerWith((node) => {
  if ("fallback" in node) return unknown
  const last = listOf(node["pipe"]).findLast(
    ({ kind, type }) => kind === "schema" || (kind === "transformation" && !settledActions.has(type))
  )
  // Transformations such as `to_number` and `to_date` have their output type in their name. The output of other
  // transformations is unknown.
  if (last !== undefined) {
    const outputs = last["kind"] === "schema" ? valibot(last)() : named(/^to_(\w+)$/.exec(String(last["type"]))?.[1])
    return asLaterStep(valibot(listOf(node["pipe"])[0]), outputs)
  }
  if (node["entries"] !== undefined) {
    const fields = Object.entries(nodeAt(node, "entries")).map(([name, field]) => {
      // The pipe of an optional field does not run if the field is absent.
      const { default: given, type } = nodeAt(field)
      const isOptional = given === undefined && ["optional", "exact_optional", "nullish"].includes(String(type))
      return [name, isOptional ? optional(valibot(field)) : valibot(field)] as const
    })
    return [objectOf(fields, valibot(node["rest"]))]
  }
  if (node["items"] !== undefined) {
    return [{ type: "array", items: listOf(node["items"]).map(valibot), rest: valibot(node["rest"]) }]
  }
  const { type } = node
  const wrapped = valibot(node["wrapped"])
  const absent: Output = { type: node["default"] === undefined ? "undefined" : "default" }
  switch (type) {
    case "record":
      return [objectOf([], valibot(node["value"]))]
    case "array":
    case "map":
    case "set":
      return [{ type, rest: valibot(node["item"] ?? node["value"]) }]
    case "union":
    case "variant":
      return listOf(node["options"]).flatMap((option) => valibot(option)())
    case "intersect":
      return intersectionOf(listOf(node["options"]).map(valibot))
    case "picklist":
    case "enum":
    case "literal":
      return literals(listOf(node["options"] ?? [node["literal"]]))
    case "optional":
    case "exact_optional":
    case "undefinedable":
      return [...wrapped(), absent]
    case "nullable":
      return [...wrapped(), { type: "null" }]
    case "nullish":
      return [...wrapped(), { type: "null" }, absent]
    case "non_optional":
      return without(wrapped, "undefined")
    case "non_nullable":
      return without(wrapped, "null")
    case "non_nullish":
      return without(wrapped, "null", "undefined")
    case "lazy":
      // The getter cannot be followed if it has a parameter, because it then chooses a schema by the input, or if it is
      // asynchronous.
      return nodeAt(node, "getter")["length"] === 0 && !node["async"] ? valibot(called(node["getter"]))() : unknown
    default:
      return named(type)
  }
})

const arktypeStructure = ({ index, optional: optionals, required, sequence }: Node): Output => {
  if (sequence !== undefined) {
    const { defaultables, optionals, postfix, prefix, variadic } = nodeAt(sequence, "inner")
    const rest = (defaultables ?? optionals ?? postfix) === undefined ? arktype(variadic) : anything
    return { type: "array", items: listOf(prefix).map(arktype), rest }
  }
  const fields = [...listOf(required), ...listOf(optionals)].map((field): readonly [unknown, Outputs] => {
    const inner = nodeAt(field, "inner")
    const outputs = arktype(inner["value"])
    if ("default" in inner) return [inner["key"], () => [...outputs(), { type: "default" }]]
    return [inner["key"], field["kind"] === "optional" ? optional(outputs) : outputs]
  })
  const ofAllKeys = listOf(index).find((one) => nodeAt(one, "signature")["expression"] === "string")
  return { ...objectOf(fields, arktype(ofAllKeys?.["value"])), isAnyObject: true }
}

/** Reads arktype schemas. Source: `@ark/schema`, the `kind` and `inner` of its nodes. */
const arktype: (node: unknown) => Outputs = readerWith((node) => {
  const inner = nodeAt(node, "inner")
  switch (node["kind"]) {
    case "union":
      return listOf(inner["branches"]).flatMap((branch) => arktype(branch)())
    case "unit":
      return literals([inner["unit"]])
    case "domain":
      return inner["numberAllowsNaN"] ? scalars("number", "NaN") : named(inner["domain"])
    case "proto":
      if (inner["proto"] === Array) return [{ type: "array", rest: anything }]
      if (inner["proto"] !== Date) return unknown
      return inner["dateAllowsInvalid"] ? scalars("date", "invalid date") : scalars("date")
    case "alias":
      return arktype(node["resolution"])()
    case "morph": {
      // Each step is either an arktype node or a function of the program. A function has no `kind`, so its output is
      // unknown.
      const steps = listOf(inner["morphs"])
      return asLaterStep(arktype(inner["in"] ?? steps[0]), arktype(inner["declaredOut"] ?? steps.at(-1))())
    }
    case "intersection":
      if (inner["structure"] === undefined) return arktype(inner["domain"] ?? inner["proto"])()
      return [arktypeStructure(nodeAt(inner, "structure", "inner"))]
    default:
      return unknown
  }
})

/** Effect's `Number` allows NaN, unless it has one of these built-in checks. */
const checksWithoutNaN = new Set<unknown>(["effect/schema/isFinite", "effect/schema/isInt"])

const refusesNaN = (checks: unknown): boolean =>
  listOf(checks).some(
    (check) => checksWithoutNaN.has(nodeAt(check, "annotations", "representation")["id"]) || refusesNaN(check["checks"])
  )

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
 * Returns the input of an Effect 3 transformation. A struct lists its renamed and defaulted fields as transformations,
 * so the defaults are taken from that list. The `to` side does not show them.
 */
const inputOfTransformation = (node: Node): Outputs => {
  const changes = listOf(nodeAt(node, "transformation")["propertySignatureTransformations"])
  const changed = (input: ObjectOutput): ObjectOutput => {
    const fields = changes.map(({ from, to }) => {
      const field = input.fields.get(String(from)) ?? anything
      const outputs: Outputs = () => field().map((one) => (one.type === "undefined" ? { type: "default" } : one))
      return [to, outputs] as const
    })
    return objectOf([...input.fields, ...fields], input.rest)
  }
  return () => effect(node["from"])().map((one) => (one.type === "object" ? changed(one) : one))
}

const effectDeclaration = (node: Node): ReadonlyArray<Output> => {
  const { expected, representation, "~constructor": construct } = nodeAt(node, "annotations")
  const parameter = effect(listOf(node["typeParameters"]).at(-1))
  if (nodeAt(representation)["id"] === "effect/schema/Date") return scalars("date")
  if (annotationOf(node, "SchemaId") === schemaIdOf("DateFromSelf")) return scalars("date", "invalid date")
  // An instance of `Schema.Class` is stored as its fields.
  if ((construct ?? annotationOf(node, "Surrogate")) !== undefined) return parameter()
  const name = expected ?? nodeAt(annotationOf(node, "TypeConstructor"))["_tag"]
  const type = name === "ReadonlyMap" ? "map" : name === "ReadonlySet" ? "set" : undefined
  return type === undefined ? unknown : [{ type, rest: parameter }]
}

/**
 * Reads Effect schemas. Source: Effect's `SchemaAST`, where a node describes the decoded value. Where the code accepts
 * two names, the second is that of Effect 3.
 */
const effect: (node: unknown) => Outputs = readerWith((node) => {
  // Middleware can replace an error by a fallback.
  if (linksOf(node).some((link) => nodeAt(link, "transformation")["_tag"] === "Middleware")) return unknown
  // In Effect 3, the annotation `DecodingFallback` replaces an error by a fallback.
  if (annotationOf(node, "DecodingFallback") !== undefined) return unknown
  const encoded = linksOf(node).at(-1)?.["to"]
  return encoded === undefined ? effectOutputs(node) : asLaterStep(effect(encoded), effectOutputs(node))
})

const effectOutputs = (node: Node): ReadonlyArray<Output> => {
  const memberOf = (member: Node): Outputs => {
    const type = "_tag" in member ? member : member["type"]
    if (member["isOptional"] || nodeAt(type, "context")["isOptional"]) return optional(effect(type))
    // A required field whose encoded form is optional has a default.
    const hasDefault = linksOf(type).some((link) => nodeAt(link, "to", "context")["isOptional"])
    return hasDefault ? () => [...effect(type)(), { type: "default" }] : effect(type)
  }
  switch (node["_tag"]) {
    case "Objects":
    case "TypeLiteral": {
      const [fields, indexes] = [listOf(node["propertySignatures"]), listOf(node["indexSignatures"])]
      // An empty struct accepts every value except null and undefined.
      if (fields.length + indexes.length === 0) return unknown
      const { parameter, type } = nodeAt(indexes.length === 1 ? indexes[0] : undefined)
      const { _tag, checks } = nodeAt(parameter)
      const rest = String(_tag).startsWith("String") && checks === undefined ? effect(type) : anything
      const entries = fields.map((field) => [field["name"], memberOf(field)] as const)
      return [objectOf(entries, rest)]
    }
    case "Arrays":
    case "TupleType": {
      const [rest, ...trailing] = listOf(node["rest"]).map(memberOf)
      const items = listOf(node["elements"]).map(memberOf)
      return [{ type: "array", items, rest: rest === undefined || trailing.length > 0 ? anything : rest }]
    }
    case "Union":
      return listOf(node["types"]).flatMap((member) => effect(member)())
    case "Literal":
      return literals([node["literal"]])
    case "Enum":
    case "Enums":
      return literals(listOf(node["enums"]).map((pair) => pair["1"]))
    case "Suspend":
      return effect(called(node["thunk"] ?? node["f"]))()
    case "Refinement":
      return without(effect(node["from"]), typesRuledOut.get(annotationOf(node, "SchemaId")))
    case "Transformation":
      return asLaterStep(inputOfTransformation(node), effect(node["to"])())
    case "Number":
    case "NumberKeyword":
      return refusesNaN(node["checks"]) ? scalars("number") : scalars("number", "NaN")
    case "Declaration":
      return effectDeclaration(node)
    default:
      return named(String(node["_tag"]).replace("Keyword", "").toLowerCase())
  }
}

/** Returns the output type that a schema declares. It is unknown for `unchecked`, and for unsupported libraries. */
export const statedOutputsOf = (schema: Schema): Outputs => {
  const { ast, internal } = nodeAt(schema)
  const { vendor } = schema["~standard"]
  if (vendor === "zod") return zod(schema)
  if (vendor === "valibot") return valibot(schema)
  if (vendor === "arktype") return arktype(internal)
  return vendor === "effect" ? effect(ast) : anything
}
