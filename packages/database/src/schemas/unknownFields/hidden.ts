/**
 * A row's top-level fields that the schema does not declare are hidden: a read leaves them out, and a write copies them
 * from the stored row at its key, never from the object that a read has returned. Nested fields and the fields of
 * messages are not hidden, because a spread could not keep them then, and nothing else shows which stored object a
 * changed copy comes from.
 */

import { knownTreeOf } from "../libraries/treeOf.ts"
import { type Fields, isFields } from "../structure/Fields.ts"
import { fieldIn, hasTransform, isOpen, isSameVariant, variantsOf } from "../structure/inputs.ts"
import { anything } from "../tree/nodeOf.ts"
import { andThen, memoized, outputFor, type Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { attachBases, type Base, type Source, withBase } from "../values/bases.ts"
import { deepCopyOf } from "../values/copies.ts"
import { childrenOf, hasParts, isContainer, partAt, withElements } from "../values/leaves.ts"
import { mayHaveUnknowns } from "./quickChecks.ts"

type Names = ReadonlyArray<string>

const withoutUndeclared = (node: SchemaNode, value: unknown): unknown => {
  if (node === anything || !hasParts(value)) return deepCopyOf(value)
  const known = childrenOf(node, value).flatMap(([key, part, inner]) =>
    inner === undefined ? [] : [[String(key), withoutUndeclared(inner, part)] as const]
  )
  const elements = known.map(([, part]) => part)
  return isContainer(value) ? withElements(value, elements) : Object.fromEntries(known)
}

export const declaredPartOf = (schema: Schema, value: unknown): unknown =>
  withoutUndeclared(knownTreeOf(schema) ?? anything, value)

/** Returns the schema's output for the declared part of a stored value, or undefined if the schema refuses that. */
export const outputOfStored = (schema: Schema, stored: unknown): unknown =>
  stored === undefined ? undefined : outputFor(schema, declaredPartOf(schema, stored))

/**
 * Describes a schema that is a single object, as most are. `known` has its declared fields, and those that its transform
 * has been seen to compute. These belong to its output type, so later reads need not run the schema.
 */
const singleObjectOf = memoized((schema: Schema) => {
  const node = knownTreeOf(schema)
  const [object, other] = node?.inputs ?? []
  if (object?.type !== "object" || object.rest !== undefined || other !== undefined) return null
  return { object, node, known: new Set(object.fields.keys()) }
})

/** Limits the remembered names, because a transform may take them from the data. */
const knownMax = 1_024

/** Returns the top-level fields of a stored value that the schema neither declares nor computes. */
export const undeclaredIn = (
  schema: Schema,
  stored: unknown,
  single = singleObjectOf(schema)
): Names | Promise<Names> => {
  if (!isFields(stored)) return []
  const node = single ? undefined : knownTreeOf(schema)
  const variants = node === undefined || isOpen(node) ? [] : variantsOf(node, stored)
  if (node !== undefined && variants.length === 0) return []
  const names: Array<string> = []
  for (const name in stored) if (!(single ? single.known.has(name) : fieldIn(variants, name))) names.push(name)
  const mayCompute = single ? single.object.hasTransform === true : node === undefined || hasTransform(node)
  if (names.length === 0 || !mayCompute) return names
  // Only a run shows which fields a transform computes, or which fields a schema of another library declares.
  return andThen(outputOfStored(schema, stored), (output) => {
    if (!isFields(output)) return []
    for (const name of names)
      if (single && single.known.size < knownMax && Object.hasOwn(output, name)) single.known.add(name)
    return names.filter((name) => !Object.hasOwn(output, name))
  })
}

export const isLooseFor = (node: SchemaNode, value: Fields): boolean =>
  isOpen(node) || variantsOf(node, value).some(({ isLoose }) => isLoose === true)

/** Returns the value as the program gets it, and may reuse `value`. Returns a promise only if the schema is asynchronous. */
export const returned = (source: Source, value: unknown): unknown =>
  mayHaveUnknowns(source.schema, value) ? withoutHidden(source, value) : value

export const withoutHidden = (source: Source, value: unknown): unknown => {
  const single = singleObjectOf(source.schema)
  const node = single ? single.node : knownTreeOf(source.schema)
  const stored = attachBases(source, value, node)
  if (!isFields(value) || (single ? single.object.isLoose : node && isLooseFor(node, value))) return value
  const base = { source, stored, node: node ?? anything }
  const hidden = undeclaredIn(source.schema, value, single)
  return hidden instanceof Promise
    ? hidden.then((names) => visibleOf(value, base, names))
    : visibleOf(value, base, hidden)
}

const visibleOf = (value: Fields, { node, source, stored }: Base, hidden: Names): Fields => {
  if (hidden.length === 0) return value
  const visible: Fields = {}
  for (const name in value) if (name !== "__proto__" && !hidden.includes(name)) visible[name] = value[name]
  return withBase(visible, { stored, node, source, hidden })
}

const fieldsOf = (stored: unknown, names: Names): Fields =>
  Object.fromEntries(names.map((name) => [name, deepCopyOf(partAt(stored, name))]))

/** A program removes an undeclared field by setting it to undefined. */
export const isUnset = (value: unknown, name: string): boolean =>
  isFields(value) && Object.hasOwn(value, name) && value[name] === undefined

/** Returns those of the undeclared fields `names` of `stored` that `result` lacks, although `given` does not remove them. */
export const lackedBy = (schema: Schema, result: unknown, given: unknown, stored: unknown, names: Names): Names =>
  isFields(result) && isSameVariant(knownTreeOf(schema) ?? anything, stored, result)
    ? names.filter((name) => !Object.hasOwn(result, name) && !isUnset(given, name))
    : []

export const withFieldsOf = (result: unknown, stored: unknown, names: Names): unknown =>
  isFields(result) && names.length > 0 ? { ...result, ...fieldsOf(stored, names) } : result
