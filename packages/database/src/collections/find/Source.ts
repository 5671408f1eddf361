/** What the key or an index can do for a `find`: single values for its first fields, then one list of values or one range. */
import { hasElements, type IndexOptions, optionsOfIndex } from "@reefkv/format/internal"
import { memoized } from "../../schemas/Part.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields, nameOf } from "../definitions/indexEntries.ts"
import { valuesMax } from "../queries/queryByAny.ts"
import type { Part } from "../reports/order.ts"
import type { Term } from "../reports/terms.ts"
import { type Condition, type Conditions, isPath, onlyValueOf } from "./conditions.ts"

/** A field, or the position of a key part that has no field. */
export type IndexColumn = string | number

/** The key of a collection, or one of its indexes. */
export interface AccessPath extends IndexOptions {
  /** The stored name of the index. Undefined for the key. */
  readonly name: string | undefined
  readonly fields: ReadonlyArray<string>
  readonly keyColumns: ReadonlyArray<IndexColumn>
  /** All that orders its rows: the fields of an index, and then the key. */
  readonly columns: ReadonlyArray<IndexColumn>
  readonly isUnique: boolean
}

/** How far a source has the wanted order. */
export interface Order {
  readonly reverse: boolean
  /** The columns after the prefix that agree with the wanted order. */
  readonly columns: ReadonlyArray<IndexColumn>
  /** If false, rows that are equal in these columns must still be sorted. */
  readonly isExact: boolean
}

export interface Source {
  readonly path: AccessPath
  readonly conditions: Conditions
  /** The values of the first fields. */
  readonly prefix: ReadonlyArray<Part>
  /** The condition on the field after them, if it narrows the source. */
  readonly next: Condition | undefined
  /** The fields of `prefix` and `next`. */
  readonly used: ReadonlyArray<string>
  /** The conditions that must be tested on each row. */
  readonly residual: ReadonlyArray<Condition>
  /** The number of its ranges. */
  readonly seeks: number
  /** It lacks the matching rows that have no value in its first field, so it is good only for its order. */
  readonly isSparse: boolean
  readonly order: Order | undefined
}

/** An index on an array has a row in several ranges. Each search's rows are compared with up to this many earlier searches. */
const overlappingSearchesMax = 16

/** A walk searches for the values of `anyOf` one after the other. For more, a sort sends its requests together. */
const walkedValuesMax = 64

const keyColumnsOf = ({ keyFields, keyTypes }: AnyCollection): ReadonlyArray<IndexColumn> =>
  keyTypes.map((_, at) => keyFields?.[at] ?? at)

export const accessPathOf = (definition: AnyCollection, index: IndexFields, isUnique: boolean): AccessPath => {
  const [name, keyColumns] = [nameOf(index), keyColumnsOf(definition)]
  const fields = fieldsOf(name)
  return { name, fields, keyColumns, columns: [...fields, ...keyColumns], isUnique, ...optionsOfIndex(name) }
}

export const accessPathsOf = memoized((definition: AnyCollection): ReadonlyArray<AccessPath> => {
  const { index, keyFields: fields = [], unique } = definition
  const keyColumns = keyColumnsOf(definition)
  return [
    { name: undefined, fields, keyColumns, columns: keyColumns, isUnique: true, ignoreCase: false, nulls: true },
    ...unique.map((one) => accessPathOf(definition, one, true)),
    ...index.map((one) => accessPathOf(definition, one, false))
  ]
})

/** Conditions and indexes follow this path, but a sort takes it as a plain name, so their values can differ. */
export const differsInSort = (terms: ReadonlyArray<Term>, field: string): boolean =>
  isPath(field) && (hasElements(field) || terms.some(({ on, path }) => on === field && path === undefined))

/** The value that all matching rows have in a column or a sort term. */
export const fixedValueOf = (conditions: Conditions, terms: ReadonlyArray<Term>, on: unknown): Part | undefined =>
  typeof on === "string" && !differsInSort(terms, on) ? onlyValueOf(conditions.get(on)) : undefined

const orderOf = (
  { columns: all, fields, ignoreCase, keyColumns }: AccessPath,
  start: number,
  conditions: Conditions,
  terms: ReadonlyArray<Term>
): Order | undefined => {
  const differs = (field: string): boolean => differsInSort(terms, field)
  if (start < fields.length && (ignoreCase || (all !== keyColumns && fields.slice(start).some(differs))))
    return undefined
  const columns: Array<IndexColumn> = []
  const isOpen = (on: unknown): boolean =>
    !columns.includes(on as IndexColumn) && fixedValueOf(conditions, terms, on) === undefined
  let reverse: boolean | undefined
  for (let at = start; at < all.length; at++) {
    const column = all[at] as IndexColumn
    if (isOpen(column)) {
      const wanted = terms.find(({ on }) => isOpen(on)) ?? { on: keyColumns.find(isOpen), reverse: false }
      if (wanted.on !== column || wanted.reverse === !(reverse ?? wanted.reverse)) break
      reverse = wanted.reverse
    }
    columns.push(column)
  }
  if (start + columns.length === all.length) return { reverse: reverse === true, columns, isExact: true }
  // Ties are searched for by their fields, and the entries of a unique index end after those.
  if (reverse === undefined || start === fields.length) return undefined
  return { reverse, columns: columns.slice(0, fields.length - start), isExact: false }
}

/** Undefined if the index is of no use. The key always gives a source. */
export const sourceOf = (path: AccessPath, conditions: Conditions, terms: ReadonlyArray<Term>): Source | undefined => {
  const { fields, ignoreCase, name, nulls } = path
  if (!nulls && conditions.get(fields[0] as string)?.values?.has(null) === true) return undefined
  const prefix: Array<Part> = []
  let next: Condition | undefined
  for (const field of fields) {
    const value = onlyValueOf(conditions.get(field))
    if (value === undefined) {
      next = conditions.get(field)
      break
    }
    prefix.push(value)
  }
  if (next?.values === undefined) next = ignoreCase ? undefined : next
  else if (hasElements(next.field)) {
    const valuesPerSearch = prefix.length + 1 === fields.length ? valuesMax : 1
    if (next.values.size > overlappingSearchesMax * valuesPerSearch) next = undefined
  }
  const usedCount = prefix.length + (next === undefined ? 0 : 1)
  let order = orderOf(path, prefix.length, conditions, terms)
  if (order !== undefined && next?.values !== undefined) {
    const hasOneRowEach = path.isUnique && usedCount === fields.length
    const isWalked = next.values.size <= walkedValuesMax && !hasOneRowEach
    order = isWalked ? { reverse: order.reverse, columns: [next.field], isExact: false } : undefined
  }
  if (name !== undefined && usedCount === 0 && order === undefined) return undefined
  const used = fields.slice(0, usedCount)
  const residual: Array<Condition> = []
  for (const condition of conditions.values())
    if (ignoreCase || !used.includes(condition.field)) residual.push(condition)
  const seeks = next?.values?.size ?? 1
  return { path, conditions, prefix, next, used, residual, seeks, isSparse: usedCount === 0 && !nulls, order }
}

/** Each of its ranges has at most one row. */
export const isLookup = ({ next, path, prefix, used }: Source): boolean =>
  path.isUnique &&
  used.length > 0 &&
  used.length === path.fields.length &&
  (next === undefined || next.values?.has(null) === false) &&
  !prefix.includes(null)

/** The source of the key comes first. There is none if the conditions contradict each other. */
export const sourcesOf = (
  definition: AnyCollection,
  conditions: Conditions,
  terms: ReadonlyArray<Term>
): ReadonlyArray<Source> => {
  for (const { values } of conditions.values()) if (values?.size === 0) return []
  const sources: Array<Source> = []
  for (const path of accessPathsOf(definition)) {
    const source = sourceOf(path, conditions, terms)
    if (source !== undefined) sources.push(source)
  }
  // A long list of keys can cost more than all rows.
  const [byKey] = sources
  if (byKey?.next?.values === undefined) return sources
  const { path, prefix } = byKey
  return [
    ...sources,
    sourceOf({ ...path, fields: path.fields.slice(0, prefix.length), isUnique: false }, conditions, terms) as Source
  ]
}
