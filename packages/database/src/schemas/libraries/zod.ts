/** Reads zod schemas. Source: zod.dev/packages/core, `_zod.def`. Zod 3 has nearly the same properties in `_def`. */
import { anyOfType, anything, nodeOf } from "../tree/nodeOf.ts"
import { memoized } from "../tree/Schema.ts"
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

const kindOf = (node: unknown): string =>
  String(
    nodeAt(node, "_zod", "def")["type"] ?? String(nodeAt(node, "_def")["typeName"]).slice("Zod".length)
  ).toLowerCase()

const onlyNull = nodeOf(() => ({ type: "null" }))

const structureOf = (kind: string, def: Node, values: unknown): Stated => {
  switch (kind) {
    case "object": {
      const others = def["catchall"] === undefined ? "never" : kindOf(def["catchall"])
      const isOpen = others === "unknown" || others === "any" || def["unknownKeys"] === "passthrough"
      const fields = fieldsOf(zod, called(def["shape"]), (field) => nodeAt(field, "_zod")["optout"] === "optional")
      const rest = isOpen || others === "never" ? undefined : zod.of(def["catchall"])
      return { type: kind, fields, isOpen, rest, isExact: true }
    }
    case "array":
    case "set":
      return { type: kind, rest: zod.of(def["element"] ?? def["valueType"] ?? def["type"]), isExact: true }
    case "tuple":
      return { type: "array", isTuple: true, items: zod.all(def["items"]), rest: zod.maybe(def["rest"]) }
    case "record":
    case "map": {
      const [keys, rest] = [zod.of(def["keyType"]), zod.of(def["valueType"])]
      return { type: kind === "map" ? kind : "object", keys, rest, isRestPartial: def["mode"] === "loose" }
    }
    case "union":
    case "discriminatedunion":
      return { type: "union", members: zod.all(def["options"]) }
    case "intersection": {
      const sides = zod.all([def["left"], def["right"]])
      return { type: kind, inner: sides, from: sides }
    }
    case "enum":
    case "literal":
    case "nativeenum": {
      const literals = values instanceof Set ? [...values] : Object.values(def["values"] ?? [def["value"]])
      return { type: "enum", literals }
    }
    case "pipe":
    case "pipeline": {
      const [after, to] = [zod.of(def["in"]), zod.of(def["out"])]
      return { type: "wrapper", inner: [after, to], from: [kindOf(def["in"]) === "transform" ? to : after], after, to }
    }
    // This kind of zod 3 covers transforms, `preprocess` and refinements.
    case "effects": {
      const [inner, { type }] = [zod.of(def["schema"]), nodeAt(def, "effect")]
      if (type === "transform") return { ...around(inner), after: inner, to: anything }
      return { ...around(inner), after: type === "preprocess" ? anything : undefined }
    }
    case "branded":
      return around(zod.of(def["type"]))
    case "lazy":
      return around(zod.of(called(def["getter"])))
    case "success":
    case "promise":
      return { ...around(zod.of(def["innerType"])), to: anything }
    case "string":
    case "boolean":
      return { type: kind, after: def["coerce"] === true ? anything : undefined }
    case "number":
    case "date":
      // These coercions convert null to 0, and refuse undefined.
      return { type: kind, after: def["coerce"] === true ? onlyNull : undefined }
  }
  if (def["innerType"] === undefined) return { type: typeNamed(kind) }
  return { ...wrapperOf(kind, def, zod.of(def["innerType"])), isExact: true }
}

const wrapperOf = (kind: string, def: Node, inner: SchemaNode): Stated => {
  const wrapper = around(inner)
  switch (kind) {
    case "optional":
      return { ...wrapper, accepts: [undefined], adds: [anyOfType("undefined")] }
    case "nullable":
      return { ...wrapper, accepts: [null], adds: [anyOfType("null")] }
    case "nonoptional":
      return { ...wrapper, removes: ["undefined"] }
    case "default": {
      const given = formOf({ type: kind, make: () => called(def["defaultValue"]) })
      return { ...wrapper, accepts: [undefined], removes: ["undefined"], adds: [given] }
    }
    case "prefault":
      return { ...wrapper, accepts: [undefined], adds: [anyOfType("default")] }
    default:
      return kind === "readonly" ? wrapper : { ...wrapper, to: anything }
  }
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

/** Zod 3 tidies a string in a check, and zod 4 trims or normalizes a URL. */
const changesText = (check: Node): boolean =>
  tidyingMethods.includes(String(check["kind"])) ||
  (check["format"] ?? nodeAt(check, "_zod", "def")["format"]) === "url"

export const zod: Reader = readerWith((node) => {
  const def = nodeAt(nodeAt(node, "_zod")["def"] ?? node["_def"])
  const kind = kindOf(node)
  const structure = structureOf(kind, def, nodeAt(node, "_zod")["values"])
  const overwrites = overwritesIn(def)
  const transforms =
    kind === "transform" ||
    (kind === "effects" && nodeAt(def, "effect")["type"] !== "refinement") ||
    overwrites.length > 0
  // Zod's own overwrites all return a string.
  const isOverwritten = overwrites.some((one) => kind !== "string" || kindOfOverwrite(one) === "custom")
  const isZod4 = node["_zod"] !== undefined
  return {
    ...structure,
    ...(isOverwritten && { adds: [...(structure.adds ?? []), anyOfType("overwritten")] }),
    ...(isZod4 && { isDefault: ["default", "prefault", "catch"].includes(kind) }),
    schema: Object(node),
    isInteger: node["isInt"] === true,
    isExact: isZod4 && (orderedKinds.includes(kind) || (structure.isExact === true && !transforms)),
    hasTransform: transforms || def["out"] !== undefined,
    isTidied: kind === "string" && overwrites.every((one) => kindOfOverwrite(one) === "tidying"),
    isCoercing: def["coerce"] === true || [def, ...listOf(def["checks"])].some(changesText),
    // With `when`, a check also runs on a value of another type, which can be the input of a union.
    readsInput:
      kind !== "object" && listOf(def["checks"]).some((check) => isConditionalRefinement(nodeAt(check, "_zod", "def"))),
    mayRepair: kind === "catch" || kindOf(def["in"]) === "transform" || nodeAt(def, "effect")["type"] === "preprocess",
    mayAdd: transforms || kind === "catch" || def["transform"] !== undefined
  }
})
