/**
 * Finds a field that a schema drops before a transform sees it. The output of a transform does not show that. So each
 * union runs its members here, in their order, to find the member that takes the value.
 */
import { copyOf, elementIn, type Form, fieldIn, isAny, isFields, type SchemaNode, variantsOf } from "@reefkv/database"
import { Schema, SchemaAST } from "effect"

export type Path = ReadonlyArray<string | number>

export const elementTypeOf = (value: unknown) =>
  Array.isArray(value) ? "array" : value instanceof Set ? "set" : value instanceof Map ? "map" : undefined

export const elementsOf = (value: unknown): ReadonlyArray<unknown> =>
  Array.isArray(value) ? value : value instanceof Set || value instanceof Map ? [...value.values()] : []

/** Compares types, literals and required fields, but runs no check. */
const fitsTypes = (node: SchemaNode, value: unknown): boolean =>
  node.inputs.some((input) => {
    if (isAny(input)) return true
    if (input.isLiteral) return input.literal === value
    if (input.type !== "object") return input.type === (elementTypeOf(value) ?? typeof value)
    if (!isFields(value)) return false
    return input.fields
      .values()
      .every(({ ifAbsent, name, node }) => (ifAbsent && value[name] === undefined) || fitsTypes(node, value[name]))
  })

const accepts = async (member: SchemaNode, value: unknown): Promise<boolean> => {
  const { isOpaque, schema, source } = member.form
  const runnable =
    schema ??
    (!isOpaque && SchemaAST.isAST(source)
      ? Schema.toStandardSchemaV1(Schema.make<Schema.Codec<unknown>>(source))
      : undefined)
  // The members of a union of arktype or Effect 3 are not run.
  if (runnable === undefined) return fitsTypes(member, value)
  return (await runnable["~standard"].validate(copyOf(value))).issues === undefined
}

/**
 * Returns the nodes that read the value: one, or the sides of an intersection. Returns undefined if a function may
 * get the value first, or if no member of a union takes it.
 */
const readersOf = async (node: SchemaNode, value: unknown): Promise<ReadonlyArray<SchemaNode> | undefined> => {
  const { from, hasTransform, mayRepair, members, type }: Form = node.form
  if (mayRepair && hasTransform) return undefined
  const inner = from ?? members
  if (inner === undefined) return [node]
  if (from === undefined && type === "union") {
    for (const member of inner) if (await accepts(member, value)) return readersOf(member, value)
    return undefined
  }
  const all = await Promise.all(inner.map((one) => readersOf(one, value)))
  return all.includes(undefined) ? undefined : all.flatMap((readers) => readers ?? [])
}

/** Yields the parts of a valid value that the members which take it do not know. */
export const lostBeforeTransform = async function* (
  node: SchemaNode,
  value: unknown,
  path: Path
): AsyncGenerator<Path> {
  const type = elementTypeOf(value)
  if (type === undefined && !isFields(value)) return
  const readers = await readersOf(node, value)
  if (readers === undefined || readers.some(({ inputs }) => inputs.some(isAny))) return
  if (isFields(value)) {
    const variants = readers.flatMap((reader) => variantsOf(reader, value))
    if (variants.length === 0) return
    for (const [name, part] of Object.entries(value)) {
      const [known, ofOtherSide] = variants.flatMap((variant) => fieldIn([variant], name) ?? [])
      if (part === undefined || ofOtherSide !== undefined) continue
      if (known !== undefined) yield* lostBeforeTransform(known, part, [...path, name])
      else if (!variants.some(({ isLoose }) => isLoose)) yield [...path, name]
    }
  }
  const [reader, otherSide] = readers
  if (type === undefined || reader === undefined || otherSide !== undefined) return
  for (const [at, part] of elementsOf(value).entries())
    yield* lostBeforeTransform(elementIn(reader, type, at), part, [...path, at])
}
