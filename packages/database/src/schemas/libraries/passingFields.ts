/** Builds variants of an object schema that skip some fields, so that a `patch` is not refused for an untouched field. */

import { andThen, memoized, type Schema } from "../tree/Schema.ts"
import { called, invoke, listOf, type Node, nodeAt } from "./reader.ts"
import { treeOf } from "./treeOf.ts"

type Names = ReadonlySet<unknown>

const cloneWith = (node: unknown, changes: Node): Node =>
  Object.create(Object(node), Object.getOwnPropertyDescriptors(changes))
const withFields = (shape: unknown, names: Names, change: (field: Node) => Node): Node =>
  Object.fromEntries(
    Object.entries(nodeAt(shape)).map(([name, field]) => [name, names.has(name) ? change(nodeAt(field)) : field])
  )

const zodPassing = (node: Node, names: Names): Node => {
  const def = { ...nodeAt(nodeAt(node, "_zod")["def"] ?? node["_def"]) }
  const inner = (one: unknown) => zodPassing(nodeAt(one), names)
  if (def["getter"] !== undefined) return inner(called(def["getter"]))
  const shape = withFields(called(def["shape"]), names, (field) =>
    node["_zod"] === undefined
      ? cloneWith(field, { _parse: ({ data }: Node) => ({ status: "valid", value: data }) })
      : cloneWith(field, {
          _zod: cloneWith(field["_zod"], { run: (payload: unknown) => payload, optin: "optional", optout: "optional" })
        })
  )
  if (def["shape"] !== undefined) def["shape"] = node["_zod"] === undefined ? () => shape : shape
  for (const name of ["in", "innerType", "schema", "left", "right"]) def[name] &&= inner(def[name])
  def["options"] &&= listOf(def["options"]).map(inner)
  if (def["optionsMap"] instanceof Map)
    def["optionsMap"] = new Map(Array.from(def["optionsMap"], ([tag, one]) => [tag, inner(one)]))
  return Reflect.construct(Object(nodeAt(node, "_zod")["constr"] ?? node.constructor), [def])
}

const valibotPassing = (node: Node, names: Names): Node => {
  const [first, ...steps] = listOf(node["pipe"]).filter(({ kind }) => kind !== "metadata")
  const entries = withFields(node["entries"], names, (field) => ({
    ...field,
    type: "optional",
    default: undefined,
    "~run": (set: Node) => ({ ...set, typed: true })
  }))
  if (first === undefined)
    return { ...node, entries, options: listOf(node["options"]).map((one) => valibotPassing(one, names)) }
  // Run the steps here, because valibot's pipe keeps its steps in a closure, where the first step cannot be replaced.
  const run = (dataset: unknown, config: unknown) =>
    [valibotPassing(first, names), ...steps].reduce(
      (last, step) => andThen(last, (set) => (nodeAt(set)["issues"] ? set : invoke(step, "~run", set, config))),
      dataset
    )
  return { ...node, "~run": run }
}

const arktypePassing = (node: Node, names: Names): Node => {
  if (node["inner"] === undefined) return node
  const inner = { ...nodeAt(node, "inner") }
  if (node["kind"] === "structure") {
    const isPassed = (field: Node) => names.has(field["key"])
    const [required, optional] = [listOf(inner["required"]), listOf(inner["optional"])]
    const value = invoke(node["$"], "schema", {})
    const passed = [...required, ...optional]
      .filter(isPassed)
      .map(({ key }) => invoke(node["$"], "node", "optional", { key, value }))
    inner["required"] = required.filter((field) => !isPassed(field))
    inner["optional"] = [...optional.filter((field) => !isPassed(field)), ...passed]
  }
  for (const name of ["in", "structure"]) if (name in inner) inner[name] = arktypePassing(nodeAt(inner, name), names)
  for (const name of ["branches", "morphs"]) {
    if (name in inner) inner[name] = listOf(inner[name]).map((one) => arktypePassing(one, names))
  }
  return invoke(node["$"], "node", node["kind"], inner)
}

const effectPassing = (node: Node, names: Names, any: unknown): Node =>
  Object.assign(Object.create(Object.getPrototypeOf(node)), node, {
    propertySignatures: listOf(node["propertySignatures"]).map((one) =>
      names.has(one["name"]) ? { ...one, type: any } : one
    ),
    types: listOf(node["types"]).map((one) => effectPassing(one, names, any)),
    encoding:
      node["encoding"] &&
      listOf(node["encoding"]).map((link) => ({ ...link, to: effectPassing(nodeAt(link, "to"), names, any) }))
  })

const variantOf = async (schema: Schema, names: Names): Promise<Schema> => {
  const [node, standard] = [nodeAt(treeOf(schema).form.source), schema["~standard"]]
  if (standard.vendor === "zod") return Object(zodPassing(node, names))
  if (standard.vendor === "arktype") return Object(arktypePassing(node, names))
  if (standard.vendor === "valibot") {
    const passing = valibotPassing(node, names)
    return { "~standard": { ...standard, validate: (value) => Object(invoke(passing, "~run", { value }, {})) } }
  }
  if (standard.vendor !== "effect" || !("encoding" in node)) return schema
  const { anyAst, withAst } = await import("./effectSchema.ts")
  return withAst(Object(schema), Object(effectPassing(node, names, anyAst)))
}

/** The most variants that are cached for one schema. A variant is slow to build. */
const variantsMax = 32
const variantsBy = memoized((_: Schema) => new Map<string, Schema>())

/**
 * Returns a schema with the same structure that accepts the named fields as they are, or absent, without validating or
 * transforming them. Checks and transforms of the whole object still run. An unsupported library skips nothing.
 */
export const passingFields = async (schema: Schema, names: ReadonlyArray<string>): Promise<Schema> => {
  const [variants, id] = [variantsBy(schema), JSON.stringify(names)]
  const variant =
    variants.get(id) ??
    Object.create(schema, {
      "~standard": { value: (await variantOf(schema, new Set(names)))["~standard"] }
    })
  if (variants.size >= variantsMax) variants.clear()
  variants.set(id, variant)
  return variant
}
