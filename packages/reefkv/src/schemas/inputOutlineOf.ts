/**
 * Reads the outline of a schema of zod, valibot, arktype or Effect. The Standard Schema cannot tell which fields a schema knows, so this
 * reads the structure of each library. A kind of schema that is not listed here is `any`. Of a transform it reads the input.
 */

import { anything, type Option, type Outline } from "./Outline.ts"
import type { Schema } from "./parts.ts"
import { isFields } from "./withDefaults.ts"

/** A part of a library's schema. Its properties are checked as they are read. */
interface Node {
  readonly [property: string]: unknown
}
type Reader = (node: Node) => ReadonlyArray<Option>

const nodeAt = (node: Node | undefined, ...path: ReadonlyArray<string>): Node | undefined =>
  path.reduce((found, name) => found?.[name] as Node | undefined, node)
const listOf = (nodes: unknown): ReadonlyArray<Node> => (Array.isArray(nodes) ? nodes : [])
const called = (getter: unknown): unknown => (typeof getter === "function" ? getter() : getter)

const outlines = new WeakMap<object, Outline>()

const lazily = (read: Reader, node: unknown): Outline => {
  if ((typeof node !== "object" && typeof node !== "function") || node === null) return anything
  let outline = outlines.get(node)
  if (outline === undefined) {
    let options: ReadonlyArray<Option> | undefined
    outline = () => {
      if (options !== undefined) return options
      // A union that has itself as an option adds nothing to itself.
      options = []
      options = read(node as Node)
      return options
    }
    outlines.set(node, outline)
  }
  return outline
}

const literals = (values: Iterable<unknown>): Array<Option> =>
  Array.from(values, (value) => ({ type: "literal", value }))

const samples = new Map<unknown, readonly [unknown, unknown]>([
  ["string", ["", "a"]],
  ["number", [0, 1]],
  ["boolean", [false, true]],
  ["bigint", [0n, 1n]]
])

/** For the kinds that all libraries call by the same names. */
const simple = (kind: unknown): ReadonlyArray<Option> => {
  if (kind === "null" || kind === "undefined") return literals([kind === "null" ? null : undefined])
  if (kind === "date") return [{ type: "any", isDate: true }]
  const found = samples.get(kind)
  return found === undefined ? anything() : [{ type: "primitive", samples: found }]
}

/** Marks the options of the nodes that transform their input. */
const marking =
  (transforms: (node: Node) => boolean, read: Reader): Reader =>
  (node) =>
    transforms(node) ? read(node).map((option) => ({ ...option, isMade: true })) : read(node)

/** Builds the options of one library's nodes. */
const builder = (read: Reader) => {
  const of = (node: unknown): Outline => lazily(read, node)
  const object = (fields: Iterable<readonly [unknown, unknown]>, rest?: unknown, isLoose = false): Array<Option> => [
    {
      type: "object",
      fields: new Map(Array.from(fields, ([name, field]) => [String(name), of(field)])),
      ...(rest === undefined ? { isLoose } : { rest: of(rest) })
    }
  ]
  return {
    of,
    object,
    /** For a schema that was declared to take any further field. Its program knows those, and may leave one out on purpose. */
    openObject: (fields: Iterable<readonly [unknown, unknown]>): Array<Option> =>
      object(fields).map((option) => ({ ...option, rest: anything })),
    all: (nodes: unknown) => listOf(nodes).flatMap((node) => of(node)()),
    or: (node: unknown, ...values: ReadonlyArray<unknown>) => [...of(node)(), ...literals(values)],
    array: (first: unknown, rest: unknown): Array<Option> => [
      { type: "array", first: listOf(first).map(of), rest: of(rest) }
    ],
    many: (type: "map" | "set", rest: unknown): Array<Option> => [{ type, rest: of(rest) }],
    /** A record whose keys are an enum knows only these keys. */
    record: (key: unknown, value: unknown) => {
      const keys = of(key)()
      const names = keys.flatMap((option) => (option.type === "literal" ? [[option.value, value] as const] : []))
      return names.length === keys.length ? object(names) : object([], value)
    }
  }
}

/** Source: zod.dev/packages/core, `_zod.def`. Zod 3 has nearly the same properties in `_def`. */
const readZod: Reader = (node) => {
  const def = nodeAt(node, "_zod", "def") ?? nodeAt(node, "_def") ?? {}
  const kindOf = (one: Node | undefined) =>
    nodeAt(one, "_zod", "def")?.["type"] ?? String(nodeAt(one, "_def")?.["typeName"]).slice("Zod".length).toLowerCase()
  const kind = kindOf(node)
  switch (kind) {
    case "object": {
      const others = def["catchall"] === undefined ? "never" : kindOf(nodeAt(def, "catchall"))
      const isLoose = others === "unknown" || others === "any" || def["unknownKeys"] === "passthrough"
      const fields = Object.entries(called(def["shape"]) ?? {})
      return isLoose ? zod.openObject(fields) : zod.object(fields, others === "never" ? undefined : def["catchall"])
    }
    case "record":
      return zod.record(def["keyType"], def["valueType"])
    case "array":
      return zod.array([], def["element"] ?? def["type"])
    case "tuple":
      return zod.array(def["items"], def["rest"])
    case "map":
    case "set":
      return zod.many(kind === "map" ? "map" : "set", def["valueType"])
    case "union":
    case "discriminatedunion":
      return zod.all(def["options"])
    case "intersection":
      return zod.all([def["left"], def["right"]])
    case "enum":
    case "literal":
    case "nativeenum": {
      const values = nodeAt(node, "_zod")?.["values"] as Set<unknown> | undefined
      return literals(values ?? (def["values"] === undefined ? [def["value"]] : Object.values(def["values"] as Node)))
    }
    case "nullable":
      return zod.or(def["innerType"], null)
    case "optional":
    case "default":
    case "prefault":
      return zod.or(def["innerType"], undefined)
    case "lazy":
      return zod.or(called(def["getter"]))
    case "pipe":
    case "pipeline":
      return zod.or(kindOf(nodeAt(def, "in")) === "transform" ? def["out"] : def["in"])
    case "branded":
      return zod.or(def["type"])
    default: {
      const inner = def["innerType"] ?? def["schema"]
      return inner === undefined ? simple(kind) : zod.or(inner)
    }
  }
}
const zodTransforms = (node: Node): boolean => {
  const def = nodeAt(node, "_zod", "def")
  if (def !== undefined) {
    const overwrites = listOf(def["checks"]).some((check) => nodeAt(check, "_zod", "def")?.["check"] === "overwrite")
    return overwrites || def["type"] === "pipe" || def["type"] === "transform"
  }
  const effect = nodeAt(node, "_def", "effect")
  return effect === undefined ? nodeAt(node, "_def", "out") !== undefined : effect["type"] !== "refinement"
}
const zod = builder(marking(zodTransforms, readZod))

/** Source: valibot.dev/api, the properties of each schema. A pipe has those of its first schema. */
const readValibot: Reader = (node) => {
  const kind = node["type"]
  if (isFields(node["entries"])) {
    return kind === "loose_object"
      ? valibot.openObject(Object.entries(node["entries"]))
      : valibot.object(Object.entries(node["entries"]), node["rest"])
  }
  if (node["items"] !== undefined) return valibot.array(node["items"], node["rest"])
  switch (kind) {
    case "record":
      return valibot.record(node["key"], node["value"])
    case "array":
      return valibot.array([], node["item"])
    case "map":
    case "set":
      return valibot.many(kind, node["value"])
    case "union":
    case "variant":
    case "intersect":
      return valibot.all(node["options"])
    case "picklist":
    case "enum":
      return literals(listOf(node["options"]))
    case "literal":
      return literals([node["literal"]])
    case "nullable":
      return valibot.or(node["wrapped"], null)
    case "nullish":
      return valibot.or(node["wrapped"], null, undefined)
    case "optional":
    case "exact_optional":
    case "undefinedable":
      return valibot.or(node["wrapped"], undefined)
    case "lazy":
      // The getter can choose a schema by the input, and then fails without one.
      return (node["getter"] as () => unknown).length === 0 ? valibot.or(called(node["getter"])) : anything()
    default:
      return node["wrapped"] === undefined ? simple(kind) : valibot.or(node["wrapped"])
  }
}
/** These actions leave their own output as it is. */
const settledActions = new Set<unknown>(["brand", "flavor", "readonly", "trim", "to_lower_case", "to_upper_case"])
const valibotTransforms = (node: Node): boolean =>
  (node["type"] === "lazy" && (node["getter"] as () => unknown).length > 0) ||
  listOf(node["pipe"]).some((step, i) =>
    step["kind"] === "schema"
      ? i > 0 || valibotTransforms(step)
      : step["kind"] === "transformation" && !settledActions.has(step["type"])
  )
const valibot = builder(marking(valibotTransforms, readValibot))

/** Source: `@ark/schema`, the `kind` and `inner` of its nodes. */
const readArktype: Reader = (node) => {
  const inner = nodeAt(node, "inner") ?? {}
  switch (node["kind"]) {
    case "union":
      return arktype.all(inner["branches"])
    case "unit":
      return literals([inner["unit"]])
    case "domain":
      return simple(inner["domain"])
    case "proto":
      return simple(inner["proto"] === Date ? "date" : undefined)
    case "alias":
      return arktype.or(node["resolution"])
    case "morph":
      return arktype.or(inner["in"] ?? listOf(inner["morphs"])[0])
  }
  const structure = nodeAt(inner, "structure", "inner")
  if (structure === undefined) return arktype.or(inner["domain"] ?? inner["proto"])
  const sequence = nodeAt(structure, "sequence", "inner")
  if (sequence !== undefined) return arktype.array(sequence["prefix"], sequence["variadic"])
  const fields = [...listOf(structure["required"]), ...listOf(structure["optional"])]
  return arktype.object(
    fields.map((field) => [field["key"], field["value"]]),
    listOf(structure["index"])[0]?.["value"],
    structure["undeclared"] === undefined
  )
}
const arktype = builder(marking((node) => node["kind"] === "morph", readArktype))

/** Source: Effect's `SchemaAST`. The second names are those of Effect 3. */
const readEffect: Reader = (node) => {
  const encoded = listOf(node["encoding"]).at(-1)?.["to"] ?? node["from"]
  if (encoded !== undefined) return effect.or(encoded)
  const unwrapped = (nodes: unknown) => listOf(nodes).map((one) => (one["_tag"] === undefined ? one["type"] : one))
  switch (node["_tag"]) {
    case "Objects":
    case "TypeLiteral": {
      const fields = listOf(node["propertySignatures"]).map((field) => [field["name"], field["type"]] as const)
      return effect.object(fields, listOf(node["indexSignatures"])[0]?.["type"])
    }
    case "Arrays":
    case "TupleType":
      return effect.array(unwrapped(node["elements"]), unwrapped(node["rest"])[0])
    case "Union":
      return effect.all(node["types"])
    case "Literal":
      return literals([node["literal"]])
    case "Enum":
    case "Enums":
      return literals(listOf(node["enums"]).map((pair) => pair["1"]))
    case "Suspend":
      return effect.or(called(node["thunk"] ?? node["f"]))
    case "Declaration": {
      const expected = nodeAt(node, "annotations")?.["expected"]
      if (nodeAt(node, "annotations", "representation")?.["id"] === "effect/schema/Date") return simple("date")
      const type = expected === "ReadonlyMap" ? "map" : expected === "ReadonlySet" ? "set" : undefined
      return type === undefined ? anything() : effect.many(type, listOf(node["typeParameters"]).at(-1))
    }
    default:
      return simple(String(node["_tag"]).replace("Keyword", "").toLowerCase())
  }
}
const effect = builder(marking((node) => (node["encoding"] ?? node["transformation"]) !== undefined, readEffect))

/** Undefined if the library is another one. */
export const inputOutlineOf = (schema: Schema): Outline | undefined => {
  const node = schema as unknown as Node
  const { vendor } = schema["~standard"]
  if (vendor === "zod" && (node["_zod"] ?? node["_def"]) !== undefined) return zod.of(node)
  if (vendor === "valibot" && node["kind"] === "schema") return valibot.of(node)
  if (vendor === "arktype" && node["internal"] !== undefined) return arktype.of(node["internal"])
  return vendor === "effect" && node["ast"] !== undefined ? effect.of(node["ast"]) : undefined
}

/** For other libraries: the schema knows the fields of its output. */
export const outlineOfOutput = (output: unknown): Outline => lazily(readOutput, output)

const readOutput: Reader = (node) => {
  if (Array.isArray(node)) return [{ type: "array", first: [], rest: merged(node) }]
  if (node instanceof Map || node instanceof Set) {
    return [{ type: node instanceof Map ? "map" : "set", rest: merged([...node.values()]) }]
  }
  return isFields(node) ? builder(readOutput).object(Object.entries(node)) : anything()
}

/** One object with the fields of all elements, so that a long array is not as many options. */
const merged = (elements: ReadonlyArray<unknown>): Outline =>
  elements.length > 0 && elements.every(isFields)
    ? outlineOfOutput(Object.fromEntries(elements.flatMap((element) => Object.entries(element))))
    : anything
