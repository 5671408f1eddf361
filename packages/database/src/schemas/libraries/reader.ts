/** What the readers of the schema libraries share. */
import { nodeOf } from "../tree/nodeOf.ts"
import { memoized, outputFor, type Schema } from "../tree/Schema.ts"
import { byName, type Field, type Form, type ScalarType, type SchemaNode, type Stated } from "../tree/SchemaNode.ts"

/** An internal object of a schema library. It is untyped, so each property must be checked when it is read. */
export type Node = Readonly<Record<string, unknown>>

export const nodeAt = (value: unknown, ...path: ReadonlyArray<string>): Node =>
  path.reduce<Node>((node, name) => Object(node[name]), Object(value))
export const listOf = (nodes: unknown): ReadonlyArray<Node> => (Array.isArray(nodes) ? nodes : [])
export const called = (getter: unknown): unknown => (typeof getter === "function" ? getter() : getter)
export const invoke = (node: unknown, method: string, ...args: ReadonlyArray<unknown>): Node =>
  Reflect.apply(Object(nodeAt(node)[method]), node, args)

/** Turns the objects of one library into the nodes of a tree. */
export interface Reader {
  readonly of: (source: unknown) => SchemaNode
  readonly maybe: (source: unknown) => SchemaNode | undefined
  readonly all: (sources: unknown) => ReadonlyArray<SchemaNode>
}

export const readerWith = (read: (source: Node) => Stated): Reader => {
  const nodeFor = memoized((source: Node) => nodeOf(() => ({ ...read(source), source })))
  const of = (source: unknown) => nodeFor(nodeAt(source))
  const maybe = (source: unknown) => (source === undefined || source === null ? undefined : of(source))
  return { of, maybe, all: (sources) => listOf(sources).flatMap((source) => maybe(source) ?? []) }
}

/** Returns the form that has the input and the output of another node. */
export const around = (node: SchemaNode): Stated => ({ type: "wrapper", inner: [node], from: [node], to: node })

const scalarsByName = new Map<unknown, ScalarType>([
  ...(["string", "number", "bigint", "boolean", "date", "null", "undefined"] as const).map(
    (one) => [one, one] as const
  ),
  ["nan", "NaN"],
  ["template_literal", "string"],
  ["templateliteral", "string"]
])

/** The libraries have the same names for most types without parts. */
export const typeNamed = (name: unknown): Form["type"] => scalarsByName.get(name) ?? "unknown"

/** The kinds of zod and valibot whose values an index can order. */
export const orderedKinds: ReadonlyArray<string> = [
  "string",
  "number",
  "bigint",
  "boolean",
  "date",
  "enum",
  "picklist",
  "literal"
]

/** Reads the fields of a library in which each field is a schema that can be run by itself. */
export const fieldsOf = (reader: Reader, shape: unknown, isOptional: (field: Node) => boolean): Form["fields"] =>
  byName(
    Object.entries(nodeAt(shape)).map(
      ([name, field]): Field => ({
        name,
        node: reader.of(field),
        ifAbsent: isOptional(nodeAt(field)) ? "undefined" : undefined,
        make: () => outputFor(field as Schema, undefined)
      })
    )
  )
