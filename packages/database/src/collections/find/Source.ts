/**
 * A source describes how the primary key or an index can serve a `find`. It has a single value for each of the first
 * fields, followed by a list of values or a range for one more field. Short lists split a source into several ranges,
 * which can serve further fields.
 */
import { hasElements, type IndexOptions, isFoldedAt, optionsOfIndex } from "../../format/indexPaths.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields, nameOf } from "../definitions/indexEntries.ts"
import type { Part } from "../ordering/order.ts"
import type { Term } from "../ordering/terms.ts"
import { valuesMax } from "../queries/queryByAny.ts"
import { type Condition, type Conditions, equalTo, isPath, onlyValueOf, variantsOf } from "./conditions.ts"

/** A field, or the position of a key part that has no field. */
export type IndexColumn = string | number

/** The key of a collection, or one of its indexes. */
export interface AccessPath extends IndexOptions {
  /** The stored name of the index. Undefined for the key. */
  readonly name: string | undefined
  readonly fields: ReadonlyArray<string>
  readonly keyColumns: ReadonlyArray<IndexColumn>
  /** The columns that order the rows of this access path: the fields of the index, followed by the primary key. */
  readonly columns: ReadonlyArray<IndexColumn>
  readonly isUnique: boolean
}

/** How much of the query's sort order a source provides. */
export interface Order {
  readonly reverse: boolean
  /** The columns after the prefix that agree with the wanted order. */
  readonly columns: ReadonlyArray<IndexColumn>
  /**
   * True if the source's order equals the query's order. If false, rows that are equal in `columns` must still be
   * sorted.
   */
  readonly isExact: boolean
  /**
   * The number of `columns`, and of the later fields that continue the query's order in the other direction. A large group
   * of ties can be walked by those fields.
   */
  readonly depth: number
  /** True if this is the order of each of the source's `ranges`, so that a walk must merge them. */
  readonly isMerged?: boolean
}

export interface Source {
  readonly path: AccessPath
  readonly conditions: Conditions
  /** The values that equality conditions fix for the first fields of the path. */
  readonly prefix: ReadonlyArray<Part>
  /** The condition on the first field after `prefix`, if that condition narrows the source. */
  readonly next: Condition | undefined
  /** The fields of `prefix` and `next`, and those that `ranges` serve. */
  readonly used: ReadonlyArray<string>
  /** The conditions that must be tested on each row. */
  readonly residual: ReadonlyArray<Condition>
  /** The number of key ranges that the source reads. */
  readonly seeks: number
  /**
   * True if the source lacks the matching rows that have no value in its first field. Such a source is useful only for
   * its order.
   */
  readonly isSparse: boolean
  readonly order: Order | undefined
  /** A source without a list for each combination of the lists' values. Set only if they serve more than `next` does. */
  readonly ranges: ReadonlyArray<Source> | undefined
}

/**
 * The most searches into which an `anyOf` on an array index is split. A row can appear in several ranges of such an
 * index, so the rows of each search must be compared with all earlier searches.
 */
const overlappingSearchesMax = 16

/**
 * The most values of `anyOf` that a walk accepts, because it searches for them one at a time. With more values the rows
 * are sorted instead, because a sort sends its requests concurrently.
 */
const walkedValuesMax = 64

/** The most `ranges` of a source. A merge reads them at the same time, and each costs a request per page. */
export const mergedRangesMax = 16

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

/**
 * Returns true if a sort can see another value for `field` than conditions and indexes do. Conditions and indexes
 * follow `field` as a path, whereas a sort can take it as a plain property name.
 */
export const differsInSort = (terms: ReadonlyArray<Term>, field: string): boolean =>
  isPath(field) && (hasElements(field) || terms.some(({ on, path }) => on === field && path === undefined))

/**
 * Returns the value that the conditions fix for a column or sort term, or undefined if matching rows can differ in it.
 */
export const fixedValueOf = (conditions: Conditions, terms: ReadonlyArray<Term>, on: unknown): Part | undefined =>
  typeof on === "string" && !differsInSort(terms, on) ? onlyValueOf(conditions.get(on)) : undefined

/** Returns whether the query compares the folded values of this column, in a condition or in its sort. */
export const ignoresCase = (conditions: Conditions, terms: ReadonlyArray<Term>, column: IndexColumn): boolean =>
  typeof column === "string" &&
  (conditions.get(column)?.ignoreCase === true || terms.some(({ ignoreCase, on }) => ignoreCase && on === column))

/**
 * A key always keeps its case, so it says nothing about a key field whose case the query ignores. Returns the access
 * path as if such key parts had no field.
 */
const withoutFoldedKeyFields = (path: AccessPath, conditions: Conditions, terms: ReadonlyArray<Term>): AccessPath => {
  const first = path.keyColumns.findIndex((column) => ignoresCase(conditions, terms, column))
  if (first < 0) return path
  const keyColumns = path.keyColumns.map((column, at) => (ignoresCase(conditions, terms, column) ? at : column))
  if (path.name !== undefined) return { ...path, keyColumns, columns: [...path.fields, ...keyColumns] }
  return { ...path, fields: path.fields.slice(0, first), keyColumns, columns: keyColumns, isUnique: false }
}

const orderOf = (
  path: AccessPath,
  start: number,
  conditions: Conditions,
  terms: ReadonlyArray<Term>
): Order | undefined => {
  const { columns: all, fields, keyColumns } = path
  const differs = (field: string): boolean => differsInSort(terms, field)
  if (all !== keyColumns && fields.slice(start).some(differs)) return undefined
  const columns: Array<IndexColumn> = []
  const isOpen = (on: unknown): boolean =>
    !columns.includes(on as IndexColumn) && fixedValueOf(conditions, terms, on) === undefined
  let reverse: boolean | undefined
  let agreeing: number | undefined
  for (let at = start; at < all.length; at++) {
    const column = all[at] as IndexColumn
    // Folded values have another order than exact values.
    if (at < fields.length && isFoldedAt(path, at) !== ignoresCase(conditions, terms, column)) break
    if (isOpen(column)) {
      const wanted = terms.find(({ on }) => isOpen(on)) ?? { on: keyColumns.find(isOpen), reverse: false }
      if (wanted.on !== column) break
      reverse ??= wanted.reverse
      if (wanted.reverse !== reverse) agreeing ??= columns.length
    }
    columns.push(column)
  }
  if (agreeing === undefined && start + columns.length === all.length)
    return { reverse: reverse === true, columns, isExact: true, depth: columns.length }
  // A partial order can use only the index's fields and not the key columns. A group of ties is searched for by its
  // field values, and the entries of a unique index contain nothing after the fields.
  if (reverse === undefined || start === fields.length) return undefined
  const depth = Math.min(columns.length, fields.length - start)
  return { reverse, columns: columns.slice(0, Math.min(depth, agreeing ?? depth)), isExact: false, depth }
}

/** Returns a source for each combination of the values of the lists that the path serves, unless there are too many. */
const rangesOf = (
  path: AccessPath,
  conditions: Conditions,
  terms: ReadonlyArray<Term>,
  { field, ignoreCase, values }: Condition
): ReadonlyArray<Source> | undefined => {
  if (values === undefined || values.size > mergedRangesMax) return undefined
  const ranges: Array<Source> = []
  for (const value of values.values()) {
    const part = sourceOf(path, new Map(conditions).set(field, equalTo(field, value, ignoreCase)), terms)
    if (part === undefined || isLookup(part)) return undefined
    const more = part.next?.values ? (part.ranges ?? rangesOf(path, part.conditions, terms, part.next)) : [part]
    if (more === undefined || values.size * more.length > mergedRangesMax) return undefined
    ranges.push(...more)
  }
  return ranges
}

/**
 * Returns the source that an access path provides for the query, or undefined if the index is of no use. The primary
 * key always provides a source.
 *
 * A folded index field serves a condition that ignores case. It also narrows an exact equality, which must then be tested
 * on each row. An exact index field serves only exact conditions.
 */
export const sourceOf = (
  declared: AccessPath,
  conditions: Conditions,
  terms: ReadonlyArray<Term>
): Source | undefined => {
  const path = withoutFoldedKeyFields(declared, conditions, terms)
  const { fields, name, nulls } = path
  if (!nulls && conditions.get(fields[0] as string)?.values?.has(null) === true) return undefined
  const prefix: Array<Part> = []
  let next: Condition | undefined
  for (const field of fields) {
    const condition = conditions.get(field)
    if (condition?.ignoreCase === true && !isFoldedAt(path, prefix.length)) break
    const value = onlyValueOf(condition)
    if (value === undefined) {
      next = condition
      break
    }
    prefix.push(value)
  }
  if (next?.values === undefined) next = isFoldedAt(path, prefix.length) === next?.ignoreCase ? next : undefined
  else if (hasElements(next.field)) {
    const valuesPerSearch = prefix.length + 1 === fields.length ? valuesMax : 1
    if (next.values.size > overlappingSearchesMax * valuesPerSearch) next = undefined
  }
  let usedCount = prefix.length + (next === undefined ? 0 : 1)
  let order = orderOf(path, prefix.length, conditions, terms)
  if (order !== undefined && next?.values !== undefined) {
    const hasOneRowEach = path.isUnique && usedCount === fields.length
    const isWalked = next.values.size <= walkedValuesMax && !hasOneRowEach
    order = isWalked ? { reverse: order.reverse, columns: [next.field], isExact: false, depth: 1 } : undefined
  }
  let ranges = next && rangesOf(path, conditions, terms, next)
  const range = ranges?.[0]
  if (range !== undefined) {
    if (order === undefined) order = range.order && { ...range.order, isMerged: true }
    else order = { ...order, depth: 1 + (range.order?.depth ?? 0) }
    if (order?.isMerged !== true && range.used.length === usedCount) ranges = undefined
    usedCount = range.used.length
  }
  if (name !== undefined && usedCount === 0 && order === undefined) return undefined
  const used = fields.slice(0, usedCount)
  const residual: Array<Condition> = []
  for (const [name, condition] of conditions) {
    const at = typeof name === "string" ? used.indexOf(name) : -1
    if (at < 0 || isFoldedAt(path, at) !== condition.ignoreCase) residual.push(condition)
  }
  const seeks = ranges?.length ?? next?.values?.size ?? 1
  return { path, conditions, prefix, next, used, residual, seeks, isSparse: usedCount === 0 && !nulls, order, ranges }
}

/** Returns true if the source consists of point lookups, that is, if each of its ranges has at most one row. */
export const isLookup = ({ next, path, prefix, ranges, used }: Source): boolean =>
  path.isUnique &&
  ranges === undefined &&
  used.length > 0 &&
  used.length === path.fields.length &&
  (next === undefined || next.values?.has(null) === false) &&
  !prefix.includes(null)

/** Whether a row can be in several ranges of the source, because the source serves a list for an array. */
export const mayOverlap = ({ conditions, used }: Source): boolean =>
  used.some((field) => hasElements(field) && (conditions.get(field)?.values?.size ?? 0) > 1)

/** Whether each range of the source has at most one entry for a row. */
export const fixesArrays = ({ conditions, path, used }: Source): boolean =>
  path.name === undefined ||
  path.fields.every((field) => !hasElements(field) || (used.includes(field) && conditions.get(field)?.values))

/**
 * Returns all sources for the query, beginning with the source of the primary key. Returns an empty list if the
 * conditions contradict each other.
 */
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
  for (const [field, variant] of variantsOf(conditions)) {
    for (const path of accessPathsOf(definition)) {
      const source = path.fields.includes(field) ? sourceOf(path, variant, terms) : undefined
      if (source?.used.includes(field) === true) sources.push(source)
    }
  }
  // Also offer a scan instead of the key lookups, because looking up a long list of keys can cost more than reading all
  // rows.
  const [byKey] = sources
  if (byKey?.next?.values === undefined) return sources
  const { path, prefix } = byKey
  return [
    ...sources,
    sourceOf({ ...path, fields: path.fields.slice(0, prefix.length), isUnique: false }, conditions, terms) as Source
  ]
}
