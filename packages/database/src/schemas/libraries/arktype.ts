/** Reads arktype schemas. Source: `@ark/schema`, the `kind` and `inner` of its nodes. */
import { anyOfType, anything } from "../tree/nodeOf.ts"
import { outputFor, type Schema } from "../tree/Schema.ts"
import { byName, type Field, type Stated } from "../tree/SchemaNode.ts"
import { around, called, listOf, type Node, nodeAt, type Reader, readerWith, typeNamed } from "./reader.ts"

/**
 * The nodes that may read the whole input. A predicate or a morph at any depth gets the input as `ctx.root`, and an alias
 * can contain either.
 */
const kindsWithRoot = new Set<unknown>(["predicate", "morph", "alias"])

const fieldOf = (field: Node): Field => {
  const inner = nodeAt(field, "inner")
  const { default: given, key, value } = inner
  return {
    name: String(key),
    node: arktype.of(value),
    ifAbsent: "default" in inner ? "default" : field["kind"] === "optional" ? "undefined" : undefined,
    // A default is an input, which still passes through the morphs of its field.
    make: given === undefined ? undefined : () => outputFor(value as Schema, called(given))
  }
}

const structureOf = (node: Node): Stated => {
  const { index, optional, required, sequence, undeclared } = nodeAt(node, "inner", "structure", "inner")
  if (sequence !== undefined) {
    const { defaultables, optionals, postfix, prefix, variadic } = nodeAt(sequence, "inner")
    const isRestPartial = (defaultables ?? optionals ?? postfix) !== undefined
    return { type: "array", items: arktype.all(prefix), rest: arktype.maybe(variadic), isRestPartial }
  }
  const listed = [...listOf(required), ...listOf(optional)].filter(({ key }) => typeof key !== "symbol")
  const [first] = listOf(index)
  const rest = arktype.maybe(first?.["value"])
  return {
    type: "object",
    fields: byName(listed.map(fieldOf)),
    rest,
    isRestPartial: nodeAt(first, "signature")["expression"] !== "string",
    isLoose: rest === undefined && undeclared === undefined,
    isAnyObject: true,
    isCoercing: rest !== undefined && undeclared === "delete",
    readsInput: listOf(node["references"]).some(({ kind }) => kindsWithRoot.has(kind))
  }
}

export const arktype: Reader = readerWith((node) => {
  const inner = nodeAt(node, "inner")
  switch (node["kind"]) {
    case "union":
      return { type: "union", members: arktype.all(inner["branches"]) }
    case "unit":
      return { type: "enum", literals: [inner["unit"]] }
    case "domain":
      return { type: typeNamed(inner["domain"]), adds: inner["numberAllowsNaN"] ? [anyOfType("NaN")] : [] }
    case "proto":
      if (inner["proto"] !== Date) return { type: inner["proto"] === Array ? "array" : "unknown" }
      return { type: "date", adds: inner["dateAllowsInvalid"] ? [anyOfType("invalid date")] : [] }
    case "alias":
      return around(arktype.of(node["resolution"]))
    case "morph": {
      // Each step is either an arktype node or a function of the program. A function has no `kind`, so it is unknown.
      const steps = arktype.all([inner["in"], ...listOf(inner["morphs"])])
      const [after = anything] = steps
      const to = arktype.maybe(inner["declaredOut"]) ?? steps.at(-1)
      return { type: "wrapper", inner: steps, from: [after], after, to, hasTransform: true, mayAdd: true }
    }
  }
  if (inner["structure"] !== undefined) return structureOf(node)
  const basis = arktype.maybe(inner["domain"] ?? inner["proto"]) ?? anything
  return { ...basis.form, isInteger: inner["divisor"] !== undefined }
})
