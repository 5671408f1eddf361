/**
 * Reads the structure of zod, valibot, arktype and Effect schemas into `Part`s. Only this module, statedOutputs.ts,
 * passingFields.ts and effectSchema.ts depend on the internals of these libraries. Standard Schema is not enough,
 * because it offers only `validate`, which lists no fields, and which may be slow or have side effects.
 */
import { Effect, Exit, Option } from "effect"
import { type Field, type LazyPart, memoized, outputFor, type Part, type Schema } from "./Part.ts"
import { runEffect } from "./runEffect.ts"

/** An internal object of a schema library. It is untyped, so each property must be checked when it is read. */
export type Node = Readonly<Record<string, unknown>>

export const nodeAt = (value: unknown, ...path: ReadonlyArray<string>): Node =>
  path.reduce<Node>((node, name) => Object(node[name]), Object(value))
export const listOf = (nodes: unknown): ReadonlyArray<Node> => (Array.isArray(nodes) ? nodes : [])
export const called = (getter: unknown): unknown => (typeof getter === "function" ? getter() : getter)
export const invoke = (node: unknown, method: string, ...args: ReadonlyArray<unknown>): Node =>
  Reflect.apply(Object(nodeAt(node)[method]), node, args)

interface Reader {
  readonly of: (node: unknown) => LazyPart
  readonly maybe: (node: unknown) => LazyPart | undefined
  readonly all: (nodes: unknown) => ReadonlyArray<LazyPart>
}

const readerWith = (read: (node: Node) => Part): Reader => {
  const partAt = memoized((node: Node): Part => ({ node, ...read(node) }))
  const of = (node: unknown) => () => partAt(nodeAt(node))
  const maybe = (node: unknown) => (node === undefined || node === null ? undefined : of(node))
  return { of, maybe, all: (nodes) => listOf(nodes).flatMap((node) => maybe(node) ?? []) }
}

const around = (inner: ReadonlyArray<LazyPart>, literals: ReadonlyArray<unknown> = []): Part => ({
  inner,
  input: inner,
  literals
})

const fieldsOf = (reader: Reader, shape: unknown): ReadonlyArray<Field> =>
  Object.entries(nodeAt(shape)).map(([name, node]) => ({
    name,
    part: reader.of(node),
    make: () => outputFor(node as Schema, undefined)
  }))

// zod and valibot have the same names for most kinds.
const orderedKinds = ["string", "number", "bigint", "boolean", "date", "enum", "picklist", "literal"]
const optionalKinds = ["optional", "default", "prefault", "nullish", "exact_optional", "undefinedable"]

const wrapper = (kind: string, wrapped: LazyPart): Part => {
  const nulls = kind === "nullable" || kind === "nullish" ? [null] : []
  return { ...around([wrapped], optionalKinds.includes(kind) ? [...nulls, undefined] : nulls), output: "input" }
}

export const zodKindOf = (node: unknown): string =>
  String(
    nodeAt(node, "_zod", "def")["type"] ?? String(nodeAt(node, "_def")["typeName"]).slice("Zod".length)
  ).toLowerCase()

const zodStructure = (kind: string, def: Node, values: unknown): Part => {
  switch (kind) {
    case "object": {
      const rest = def["catchall"] === undefined ? "never" : zodKindOf(def["catchall"])
      const isOpen = rest === "unknown" || rest === "any" || def["unknownKeys"] === "passthrough"
      const object: Part = { kind, fields: fieldsOf(zod, called(def["shape"])), output: "object" }
      return isOpen
        ? { ...object, others: "declared" }
        : rest === "never"
          ? object
          : { ...object, rest: zod.of(def["catchall"]) }
    }
    case "array":
      return { kind, element: zod.of(def["element"] ?? def["type"]), output: "array" }
    case "tuple":
      return { kind: "array", items: zod.all(def["items"]), rest: zod.maybe(def["rest"]) }
    case "record":
    case "map":
      return { kind, keys: zod.of(def["keyType"]), rest: zod.of(def["valueType"]) }
    case "set":
      return { kind, rest: zod.of(def["valueType"]), output: "array" }
    case "union":
    case "discriminatedunion":
      return { members: zod.all(def["options"]) }
    case "enum":
    case "literal":
    case "nativeenum":
      return { literals: values instanceof Set ? [...values] : Object.values(def["values"] ?? [def["value"]]) }
    case "pipe":
    case "pipeline": {
      const input = zodKindOf(def["in"]) === "transform" ? def["out"] : def["in"]
      return { inner: zod.all([def["in"], def["out"]]), input: [zod.of(input)] }
    }
    case "branded":
      return around([zod.of(def["type"])])
    case "success":
    case "promise":
      return around([zod.of(def["innerType"])])
  }
  if (def["innerType"] !== undefined) return wrapper(kind, zod.of(def["innerType"]))
  const inner = zod.all([def["left"], def["right"], def["schema"], called(def["getter"])])
  return inner.length === 0 ? { kind } : around(inner)
}

const isConditionalRefinement = ({ check, when }: Node): boolean => check === "custom" && when !== undefined

const overwritesIn = (def: Node): ReadonlyArray<Node> =>
  listOf(def["checks"])
    .map((check) => nodeAt(check, "_zod", "def"))
    .filter(({ check }) => check === "overwrite")

const tidyingMethods = ["trim", "toLowerCase", "toUpperCase", "normalize"]

/** Each of zod's own overwrites changes this text in another way. It has what other functions escape or remove. */
const sample = ` Cafe\u0301 \u00c5\ufb01  <Time> & "Tide's", 1.5%! `
const tidiedSamples: ReadonlyArray<unknown> = [
  sample.trim(),
  sample.toLowerCase(),
  sample.toUpperCase(),
  ...["NFC", "NFD", "NFKC", "NFKD"].map((form) => sample.normalize(form))
]
const slugOfSample = "cafe-time-tides-15"

/**
 * Tells zod's own overwrites from those of the program. Zod does not mark them, and their source changes with its
 * version and with a minifier, so each function is tried once on a sample. The blank texts find a function that tidies,
 * but turns an empty result into null.
 */
const kindOfOverwrite = memoized(({ tx }: Node): "tidying" | "slugifying" | "custom" => {
  if (typeof tx !== "function") return "custom"
  try {
    const result: unknown = tx(sample)
    const kind = tidiedSamples.includes(result) ? "tidying" : result === slugOfSample ? "slugifying" : "custom"
    return kind !== "custom" && ["", " "].every((blank) => tx(blank).trim() === "") ? kind : "custom"
  } catch {
    // Zod's own overwrites accept every text.
    return "custom"
  }
})

/**
 * Returns whether a zod schema has an `overwrite` of the program. Zod's own overwrites do not count, because they all
 * return a string.
 */
export const hasCustomOverwrite = (node: Node): boolean =>
  overwritesIn(nodeAt(node, "_zod", "def")).some(
    (one) => zodKindOf(node) !== "string" || kindOfOverwrite(one) === "custom"
  )

/** Zod 3 tidies a string in a check, and zod 4 trims or normalizes a URL. */
const changesText = (check: Node): boolean =>
  tidyingMethods.includes(String(check["kind"])) ||
  (check["format"] ?? nodeAt(check, "_zod", "def")["format"]) === "url"

/** Reads zod schemas. Source: zod.dev/packages/core, `_zod.def`. Zod 3 has nearly the same properties in `_def`. */
const zod: Reader = readerWith((node) => {
  const def = nodeAt(nodeAt(node, "_zod")["def"] ?? node["_def"])
  const kind = zodKindOf(node)
  const structure = zodStructure(kind, def, nodeAt(node, "_zod")["values"])
  const transforms =
    kind === "transform" ||
    (kind === "effects" && nodeAt(def, "effect")["type"] !== "refinement") ||
    overwritesIn(def).length > 0
  const part: Part = {
    ...structure,
    schema: Object(node),
    hasTransform: transforms || def["out"] !== undefined,
    isTidied: kind === "string" && overwritesIn(def).every((one) => kindOfOverwrite(one) === "tidying"),
    isCoercing: def["coerce"] === true || [def, ...listOf(def["checks"])].some(changesText),
    isIntersection: kind === "intersection",
    // With `when`, a check also runs on a value of another type, which can be the input of a union.
    readsInput:
      kind !== "object" && listOf(def["checks"]).some((check) => isConditionalRefinement(nodeAt(check, "_zod", "def"))),
    mayRepair:
      kind === "catch" || zodKindOf(def["in"]) === "transform" || nodeAt(def, "effect")["type"] === "preprocess",
    mayAdd: transforms || kind === "catch" || def["transform"] !== undefined
  }
  if (node["_zod"] === undefined) return { ...part, output: undefined }
  const output = orderedKinds.includes(kind) ? "ordered" : transforms ? undefined : part.output
  return { ...part, output, isDefault: ["default", "prefault", "catch"].includes(kind) }
})

const valibotStructure = (kind: string, node: Node): Part => {
  const rest = valibot.maybe(node["rest"] ?? node["value"])
  if (node["entries"] !== undefined) {
    const others = kind === "loose_object" ? "declared" : undefined
    return { kind: "object", fields: fieldsOf(valibot, node["entries"]), rest, others, output: "object" }
  }
  // A plain tuple removes further items, and `nullable` and `nullish` replace null with their default.
  if (node["items"] !== undefined)
    return { kind: "array", items: valibot.all(node["items"]), rest, isCoercing: kind === "tuple" }
  const isCoercing = kind.startsWith("null") && node["default"] !== undefined
  if (node["wrapped"] !== undefined) return { ...wrapper(kind, valibot.of(node["wrapped"])), isCoercing }
  switch (kind) {
    case "array":
    case "set":
      return { kind, element: valibot.maybe(node["item"]), rest, output: "array" }
    case "union":
    case "variant":
    case "intersect":
      return { members: valibot.all(node["options"]), isIntersection: kind === "intersect" }
    case "picklist":
    case "enum":
    case "literal":
      return { literals: listOf(node["options"] ?? [node["literal"]]), output: "ordered" }
    case "lazy":
      // A getter with a parameter chooses the schema by the input, so it cannot be called without an input.
      if (nodeAt(node, "getter")["length"] !== 0) return { hasTransform: true, isOpaque: true }
      return { input: [valibot.of(called(node["getter"]))], isIndivisible: true }
    default:
      return {
        kind,
        keys: valibot.maybe(node["key"]),
        rest,
        output: orderedKinds.includes(kind) ? "ordered" : undefined
      }
  }
}

/** The valibot actions that are idempotent: they leave their own output unchanged. */
export const settledActions = new Set<unknown>([
  "brand",
  "flavor",
  "readonly",
  "trim",
  "to_lower_case",
  "to_upper_case"
])

/** Reads valibot schemas. Source: valibot.dev/api, the properties of each schema. */
const valibot: Reader = readerWith((node) => {
  const [first, ...steps] = listOf(node["pipe"]).filter(({ kind }) => kind === "schema" || kind === "transformation")
  const mayRepair = "fallback" in node
  const mayAdd = mayRepair || node["type"] === "lazy" || steps.some(({ kind }) => kind !== "schema")
  if (first === undefined)
    return { ...valibotStructure(String(node["type"]), node), schema: Object(node), mayAdd, mayRepair }
  return {
    schema: Object(node),
    mayAdd,
    mayRepair,
    // A raw check also runs on a value of another type, so in a union it can see the input that is meant for another
    // member.
    readsInput: node["entries"] === undefined && listOf(node["pipe"]).some(({ type }) => type === "raw_check"),
    inner: valibot.all([first, ...steps.filter(({ kind }) => kind === "schema")]),
    input: [valibot.of(first)],
    output: steps.length === 0 ? "input" : undefined,
    hasTransform: steps.some(({ type }) => !settledActions.has(type))
  }
})

/**
 * The arktype nodes that may read the whole input. A predicate or a morph at any depth gets the input as `ctx.root`,
 * and an alias can contain either.
 */
const arktypeKindsWithRoot = new Set<unknown>(["predicate", "morph", "alias"])

/** Reads arktype schemas. Source: `@ark/schema`, the `kind` and `inner` of its nodes. */
const arktype: Reader = readerWith((node) => {
  const inner = nodeAt(node, "inner")
  switch (node["kind"]) {
    case "union":
      return { members: arktype.all(inner["branches"]) }
    case "unit":
      return { literals: [inner["unit"]] }
    case "domain":
      return inner["domain"] === "object" ? {} : { kind: String(inner["domain"]) }
    case "proto":
      return inner["proto"] === Date ? { kind: "date" } : {}
    case "alias":
      return around([arktype.of(node["resolution"])])
    case "morph": {
      const steps = arktype.all([inner["in"], ...listOf(inner["morphs"])])
      return { inner: steps, input: steps.slice(0, 1), hasTransform: true, mayAdd: true }
    }
  }
  if (inner["structure"] === undefined) return arktype.maybe(inner["domain"] ?? inner["proto"])?.() ?? {}
  const { index, optional, required, sequence, undeclared } = nodeAt(inner, "structure", "inner")
  const { prefix, variadic } = nodeAt(sequence, "inner")
  if (sequence !== undefined) return { kind: "array", items: arktype.all(prefix), element: arktype.maybe(variadic) }
  const fields = [...listOf(required), ...listOf(optional)].map((field): Field => {
    const { default: given, key, value } = nodeAt(field, "inner")
    // A default is an input, which still passes through the morphs of its field.
    const make = given === undefined ? undefined : () => outputFor(value as Schema, called(given))
    return { name: String(key), part: arktype.of(value), isOptional: field["kind"] === "optional", make }
  })
  const others = undeclared === undefined ? "passed" : undefined
  const readsInput = listOf(node["references"]).some(({ kind }) => arktypeKindsWithRoot.has(kind))
  const rest = arktype.maybe(listOf(index)[0]?.["value"])
  return { kind: "object", fields, rest, others, readsInput, isCoercing: rest !== undefined && undeclared === "delete" }
})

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

export const linksOf = (node: unknown): ReadonlyArray<Node> => listOf(nodeAt(node)["encoding"])

const isMiddleware = (link: Node): boolean => nodeAt(link, "transformation")["_tag"] === "Middleware"

const effectStructure = (node: Node): Part => {
  const unwrapped = (nodes: unknown) => effect.all(listOf(nodes).map((one) => ("_tag" in one ? one : one["type"])))
  switch (node["_tag"]) {
    case "Objects":
    case "TypeLiteral": {
      const fields = listOf(node["propertySignatures"]).map(({ name, type }) => ({
        name: String(name),
        part: effect.of(type),
        isOptional: nodeAt(type, "context")["isOptional"] === true,
        make: linksOf(type).length === 0 ? undefined : () => decodedAbsence(linksOf(type))
      }))
      const [index] = listOf(node["indexSignatures"])
      // A record removes the keys that its key schema refuses.
      const keys = nodeAt(index, "parameter")
      const isCoercing = index !== undefined && (keys["_tag"] !== "String" || keys["checks"] !== undefined)
      return { kind: "object", fields, rest: effect.maybe(index?.["type"]), isCoercing }
    }
    case "Arrays":
    case "TupleType":
      return { kind: "array", items: unwrapped(node["elements"]), element: unwrapped(node["rest"])[0] }
    case "Union":
      return { members: effect.all(node["types"]) }
    case "Literal":
      return { literals: [node["literal"]] }
    case "Enum":
    case "Enums":
      return { literals: listOf(node["enums"]).map((pair) => pair["1"]) }
    case "Suspend":
      return around([effect.of(called(node["thunk"] ?? node["f"]))])
    case "Declaration": {
      const { expected, representation } = nodeAt(node, "annotations")
      if (nodeAt(representation)["id"] === "effect/schema/Date") return { kind: "date" }
      const kind = expected === "ReadonlyMap" ? "map" : expected === "ReadonlySet" ? "set" : undefined
      return kind === undefined ? {} : { kind, rest: effect.all(node["typeParameters"]).at(-1) }
    }
    case "ObjectKeyword":
      return {}
    default:
      return { kind: String(node["_tag"]).replace("Keyword", "").toLowerCase() }
  }
}

/**
 * Reads Effect schemas. Source: Effect's `SchemaAST`. Where the code accepts two names, the second is that of Effect 3,
 * which also has no `encoding`.
 */
const effect: Reader = readerWith((node) => {
  const structure = effectStructure(node)
  const encodings = effect.all(linksOf(node).map((link) => link["to"]))
  const input = encodings.at(-1) ?? effect.maybe(node["from"])
  const isOpaque = !("encoding" in node)
  // Middleware can supply a field, by catching the error of a missing key.
  const hasMiddleware = listOf(node["propertySignatures"]).some(({ type }) => linksOf(type).some(isMiddleware))
  return {
    ...structure,
    ...(input && { input: [input], literals: [], inner: [...encodings, ...(structure.inner ?? [])] }),
    hasTransform: (node["encoding"] ?? node["transformation"]) !== undefined,
    mayAdd: encodings.length > 0 || isOpaque || hasMiddleware,
    mayRepair: linksOf(node).some(isMiddleware),
    // An empty struct strips nothing, so its checks see the whole input.
    readsInput:
      node["encodingChecks"] !== undefined || (structure.fields?.length === 0 && node["checks"] !== undefined),
    isOpaque,
    isIndivisible: true
  }
})

export const ofOtherLibrary: Part = { mayAdd: true, isOpaque: true }

export const partOf: (schema: Schema) => Part = memoized((schema) => {
  const { _def, _zod, ast, internal, kind } = nodeAt(schema)
  const { vendor } = nodeAt(schema, "~standard")
  if (vendor === "zod" && (_zod ?? _def) !== undefined) return zod.of(schema)()
  if (vendor === "valibot" && kind === "schema") return valibot.of(schema)()
  if (vendor === "arktype" && internal !== undefined) return arktype.of(internal)()
  return vendor === "effect" && ast !== undefined ? effect.of(ast)() : ofOtherLibrary
})
