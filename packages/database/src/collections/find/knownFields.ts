/**
 * Refuses a write that selects rows by a field that nothing has. Such a name is probably misspelled, and the mistake
 * would change the wrong rows: a condition on `null` matches every row, and a sort leaves the rows in the order of their keys.
 */
import type { KvSnapshot } from "@reefkv/client"
import { errorIn } from "../../errors/errors.ts"
import { eachElement, stepsOf } from "../../format/indexPaths.ts"
import { treeOf } from "../../schemas/libraries/treeOf.ts"
import type { SchemaNode } from "../../schemas/tree/SchemaNode.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { declaredFieldsOf } from "../definitions/indexEntries.ts"
import { whyAbsent } from "../definitions/indexOptions.ts"
import { unlimited } from "../lists/selectRows.ts"
import { valueOrStored } from "../rows/readValue.ts"
import { matchesMissing } from "./conditions.ts"
import type { FindQuery } from "./FindQuery.ts"

type Steps = ReadonlyArray<string>

/** A field can be a property whose literal name looks like a path. */
const readingsOf = (field: string): ReadonlyArray<Steps> => [[field], stepsOf(field) ?? [field]]

/** The input side counts too, because a transform that does not state its output usually keeps those fields. */
const isInSchema = (node: SchemaNode | undefined, [step, ...later]: Steps): boolean =>
  node !== undefined &&
  (step === undefined ||
    [...node.outputs, ...node.inputs].some(({ fields, rest, type }) =>
      type === "object" ? isInSchema(fields.get(step)?.node, later) : step === eachElement && isInSchema(rest, later)
    ))

const isDeclared = ({ index, keyFields = [], schema, unique }: AnyCollection, field: string): boolean =>
  keyFields.includes(field) ||
  declaredFieldsOf([...unique, ...index]).includes(field) ||
  readingsOf(field).some((steps) => isInSchema(treeOf(schema), steps))

/** A field that is stored as null counts too, and so do the elements of an empty array. */
const isInValue = (value: unknown, [step, ...rest]: Steps): boolean => {
  if (step === undefined) return true
  if (typeof value !== "object" || value === null) return false
  if (step !== eachElement) return Object.hasOwn(value, step) && isInValue(Reflect.get(value, step), rest)
  if (!Array.isArray(value) && !(value instanceof Set)) return false
  return rest.length === 0 || [...value].some((element) => isInValue(element, rest))
}

/** Throws if the collection has rows, and none has the field. Reads the rows up to the first that has it. */
const checkInRows = async (query: FindQuery, view: KvSnapshot, call: string, field: string): Promise<void> => {
  const { definition } = query
  const readings = readingsOf(field)
  const finder = await query.first(unlimited, new Map(), []).open(view, undefined)
  let isEmpty = true
  for await (const page of finder.allRows?.(false) ?? finder.rows(unlimited)) {
    for (const listed of page) {
      const value = await valueOrStored(definition, listed)
      if (readings.some((steps) => isInValue(value, steps))) return
      isEmpty = false
    }
  }
  if (isEmpty) return
  const remedy = "If the name is right, declare the field, or test it in a function of where or sort"
  throw errorIn(definition.name, `${call}: no row, index or schema has the field ${field}. ${remedy}`)
}

/**
 * Throws at once for a field that a schema which lists its fields lacks. Returns the check of the fields about which only
 * the rows can tell. `isWindow` says whether the sort selects rows.
 */
export const checkFieldsKnown = (
  query: FindQuery,
  call: string,
  isWindow: boolean
): ((view: KvSnapshot) => Promise<void>) => {
  const { conditions, definition, terms } = query
  const nullable = [...conditions.values()].filter(matchesMissing).map(({ field }) => field)
  const sorted = isWindow ? terms.flatMap(({ on }) => (typeof on === "string" ? on : [])) : []
  const doubtful: Array<string> = []
  for (const field of new Set([...nullable, ...sorted])) {
    const problem = whyAbsent(definition.schema, field)
    // `onWrite` can store a field that the schema lacks, such as the time of the last change, and a sort can use it.
    if (problem !== undefined && (nullable.includes(field) || definition.onWrite === undefined))
      throw errorIn(definition.name, `${call}: ${problem}`)
    // An update or a patch is how rows get a field that none of them has yet.
    if ((problem !== undefined || call === "delete") && !isDeclared(definition, field)) doubtful.push(field)
  }
  return async (view) => {
    for (const field of doubtful) await checkInRows(query, view, call, field)
  }
}
