/**
 * Where a schema can make a value that its input lacks. Standard Schema does not say, so this reads the objects of zod, valibot,
 * arktype and Effect, as inputOutlineOf.ts does. A part that cannot be read counts as a transform, which can make anything below it.
 */
import { eachElement } from "@reefkv/format/internal"
import { Effect, Exit, Option } from "effect"
import { type Schema, structureOf } from "./parts.ts"
import { tried } from "./withDefaults.ts"

/** The step for each value of a record or a map. */
export const eachValue = "*"

export interface ValueSource {
  readonly steps: ReadonlyArray<string>
  /** Returns what the absent field gets, which can be undefined or a promise. A transform has no such function. */
  readonly make: (() => unknown) | undefined
  /** It is in a member of a union, a tuple or a record, so it applies only to some rows. */
  readonly isConditional: boolean
}

type Node = Readonly<Record<string, unknown>>

interface Parts {
  readonly fields?: ReadonlyArray<readonly [name: string, node: unknown, make: (() => unknown) | undefined]>
  /** Schemas that each value at this place passes through. */
  readonly inner?: ReadonlyArray<unknown>
  readonly members?: unknown
  readonly element?: unknown
  readonly items?: unknown
  readonly values?: unknown
  readonly transforms?: boolean
}

const nodeOf = (value: unknown): Node => Object(value)
const nodesOf = (value: unknown): ReadonlyArray<Node> => (Array.isArray(value) ? value.map(nodeOf) : [])
const resultOf = (given: unknown): unknown => (typeof given === "function" ? given() : given)

const outputWithoutInput = (schema: Schema): unknown => {
  const outputOf = (result: Awaited<ReturnType<typeof tried>>) =>
    result?.issues === undefined ? result?.value : undefined
  const result = tried(schema, undefined)
  return result instanceof Promise ? result.then(outputOf) : outputOf(result)
}

const fieldsOfShape = (shape: unknown) =>
  Object.entries(nodeOf(shape)).map(
    ([name, field]) => [name, field, () => outputWithoutInput(field as Schema)] as const
  )

/** The second names are those of zod 3. */
const readZod = (node: Node): Parts => {
  const def = nodeOf(nodeOf(node["_zod"])["def"] ?? node["_def"])
  const kind = def["typeName"] ?? def["type"]
  return {
    fields: fieldsOfShape(resultOf(def["shape"])),
    inner: [
      ...["innerType", "in", "out", "left", "right", "schema"].map((name) => def[name]),
      kind === "ZodBranded" ? def["type"] : resultOf(def["getter"])
    ],
    members: def["options"],
    element: kind === "ZodArray" ? def["type"] : def["element"],
    items: [...nodesOf(def["items"]), def["rest"]],
    values: def["valueType"] ?? def["catchall"],
    transforms:
      ["transform", "catch", "ZodCatch"].includes(String(kind)) ||
      def["transform"] !== undefined ||
      (kind === "ZodEffects" && nodeOf(def["effect"])["type"] !== "refinement") ||
      nodesOf(def["checks"]).some((check) => nodeOf(nodeOf(check["_zod"])["def"])["check"] === "overwrite")
  }
}

const readValibot = (node: Node): Parts => {
  const steps = nodesOf(node["pipe"])
  const transforms =
    "fallback" in node || node["type"] === "lazy" || steps.some(({ kind }) => kind === "transformation")
  if (steps.length > 0) return { inner: steps.filter(({ kind }) => kind === "schema"), transforms }
  return {
    fields: fieldsOfShape(node["entries"]),
    inner: [node["wrapped"]],
    members: node["options"],
    element: node["item"],
    items: [...nodesOf(node["items"]), node["rest"]],
    values: node["value"] ?? node["rest"],
    transforms
  }
}

const readArktype = (node: Node): Parts => {
  const inner = nodeOf(node["inner"])
  if (node["kind"] === "alias") return { inner: [node["resolution"]] }
  if (node["kind"] === "morph") return { inner: [inner["in"], ...nodesOf(inner["morphs"])], transforms: true }
  const structure = nodeOf(nodeOf(inner["structure"])["inner"])
  const sequence = nodeOf(nodeOf(structure["sequence"])["inner"])
  return {
    fields: [...nodesOf(structure["required"]), ...nodesOf(structure["optional"])].map((field) => {
      const { default: given, key, value } = nodeOf(field["inner"])
      // A default is an input, which still passes through the morphs of its field.
      const make = () => (value as (input: unknown) => unknown)(resultOf(given))
      return [String(key), value, given === undefined ? undefined : make]
    }),
    members: inner["branches"],
    element: sequence["variadic"],
    items: sequence["prefix"],
    values: nodesOf(structure["index"])[0]?.["value"]
  }
}

/** Runs the getters of a field on an absent key. Source: `run` in Effect's `SchemaGetter`, which `open` must not load. */
const decodedAbsence = (links: ReadonlyArray<Node>): unknown => {
  const decoding = Effect.gen(function* () {
    let value = Option.none<unknown>()
    for (const link of links.toReversed()) {
      const { _tag, transform } = nodeOf(nodeOf(link["transformation"])["decode"])
      const takesOption = String(_tag).startsWith("TransformOptional")
      if (typeof transform !== "function" || (!takesOption && Option.isNone(value))) continue
      const returned: unknown = transform(takesOption ? value : Option.getOrUndefined(value), {})
      const output = String(_tag).endsWith("Effect") ? yield* returned as Effect.Effect<unknown, unknown> : returned
      value = takesOption ? (output as Option.Option<unknown>) : Option.some(output)
    }
    return Option.getOrUndefined(value)
  })
  const outputOf = (exit: Exit.Exit<unknown, unknown>) => (Exit.isSuccess(exit) ? exit.value : undefined)
  const fiber = Effect.runFork(decoding)
  const exit = fiber.pollUnsafe()
  return exit ? outputOf(exit) : new Promise((resolve) => fiber.addObserver((later) => resolve(outputOf(later))))
}

const readEffect = (node: Node): Parts => {
  const links = nodesOf(node["encoding"])
  const fields = nodesOf(node["propertySignatures"]).map(({ name, type }) => ({
    name,
    type,
    own: nodesOf(nodeOf(type)["encoding"])
  }))
  const isMiddleware = (link: Node) => nodeOf(link["transformation"])["_tag"] === "Middleware"
  return {
    fields: fields.map(({ name, own, type }) => [
      String(name),
      type,
      own.length === 0 ? undefined : () => decodedAbsence(own)
    ]),
    inner: [...links.map((link) => link["to"]), resultOf(node["thunk"])],
    members: node["types"],
    element: nodesOf(node["rest"])[0],
    items: node["elements"],
    values: nodesOf(node["indexSignatures"])[0]?.["type"],
    // Middleware can catch the error of a missing key. Effect 3 has other nodes, without `encoding`.
    transforms: links.length > 0 || !("encoding" in node) || fields.some(({ own }) => own.some(isMiddleware))
  }
}

const readerOf = (schema: Schema): readonly [read: (node: Node) => Parts, root: unknown] => {
  const { _def, _zod, ast, internal, kind } = nodeOf(schema)
  const { vendor } = schema["~standard"]
  if (vendor === "zod" && (_zod ?? _def) !== undefined) return [readZod, schema]
  if (vendor === "valibot" && kind === "schema") return [readValibot, schema]
  if (vendor === "arktype" && internal !== undefined) return [readArktype, internal]
  return vendor === "effect" && ast !== undefined ? [readEffect, ast] : [() => ({ transforms: true }), schema]
}

/** A recursive schema has no end. What is beyond these bounds counts as a transform. */
const nodesMax = 4_000
const depthMax = 24

const known = new WeakMap<Schema, ReadonlyArray<ValueSource>>()

/** Parents come before their fields. */
export const valueSourcesOf = (schema: Schema): ReadonlyArray<ValueSource> => {
  const sources = known.get(schema) ?? findSources(schema)
  known.set(schema, sources)
  return sources
}

const findSources = (schema: Schema): ReadonlyArray<ValueSource> => {
  const [read, root] = readerOf(schema)
  const sources: Array<ValueSource> = []
  const parents: Array<unknown> = []
  let nodes = 0
  /** A read skips a part without defaults, unless it runs a parent as a whole; see withDefaults.ts. */
  const isSkipped = (node: unknown) =>
    (node === schema || "_zod" in nodeOf(node)) &&
    structureOf(node as Schema).type === "no-defaults" &&
    parents.every((parent) => structureOf(parent as Schema).type !== "opaque")
  const visit = (node: unknown, steps: ReadonlyArray<string>, isConditional: boolean): void => {
    if (nodeOf(node) !== node || isSkipped(node)) return
    const isBeyond = ++nodes > nodesMax || parents.length >= depthMax || parents.includes(node)
    const parts: Parts = isBeyond ? { transforms: true } : read(nodeOf(node))
    if (parts.transforms === true) sources.push({ steps, make: undefined, isConditional })
    parents.push(node)
    for (const [name, field, make] of parts.fields ?? []) {
      if (make !== undefined && !isSkipped(field)) sources.push({ steps: [...steps, name], make, isConditional })
      visit(field, [...steps, name], isConditional)
    }
    for (const inner of parts.inner ?? []) visit(inner, steps, isConditional)
    for (const member of nodesOf(parts.members)) visit(member, steps, true)
    visit(parts.element, [...steps, eachElement], isConditional)
    for (const item of nodesOf(parts.items)) visit(item, [...steps, eachElement], true)
    visit(parts.values, [...steps, eachValue], true)
    parents.pop()
  }
  visit(root, [], false)
  return sources
}

/** Whether the source is at the path, or at one of its parents. */
export const isOnPath = ({ steps }: ValueSource, path: ReadonlyArray<string>): boolean =>
  steps.length <= path.length && steps.every((step, i) => step === eachValue || step === path[i])
