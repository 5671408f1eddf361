/**
 * The index entries of rows. The sort key of a row in an index is the values of its fields, then its key. That is its entry, except in
 * a unique index, whose entries end before the key. A row has one entry for each different element if the index names an array.
 */
import { isBytes, mapKey } from "@reefkv/wire"
import { newBytes } from "@reefkv/wire/internal"
import { kindOf } from "./Copier.ts"
import { foldCase } from "./foldCase.ts"
import {
  eachElement,
  fieldsOfIndex,
  type IndexOptions,
  optionsOfIndex,
  plainNameOf,
  stepsOf,
  Unindexable,
  valuesAt
} from "./indexPaths.ts"
import { type KeyPart, packKey, problemOf } from "./key.ts"
import { indexOf, join, keyBytesMax } from "./layout.ts"

export interface Index {
  /** Its stored name; see `indexNameOf`. */
  readonly field: string
  readonly isUnique: boolean
  /** Its fields are names of properties, also those with a dot or brackets; see pathsInShape.ts. */
  readonly isLiteral?: boolean
}

/** The most entries of one row in one index. Each of them is a key in the transaction that writes the row. */
export const entriesPerRowMax = 1_000

interface Field extends IndexOptions {
  readonly name: string
  /** Only a path has them. */
  readonly steps: ReadonlyArray<string> | undefined
  /** The position of an earlier field with the same name. */
  readonly twinAt: number | undefined
}

/** Each write needs the fields of each index, so the names are parsed once. The cache is emptied when it has this many. */
const parsedMax = 1_024
const parsed = new Map<string, ReadonlyArray<Field>>()

const fieldsIn = (index: string): ReadonlyArray<Field> => {
  let fields = parsed.get(index)
  if (fields === undefined) {
    const options = optionsOfIndex(index)
    fields = fieldsOfIndex(index).map((name, i, names) => {
      const [steps, first] = [stepsOf(name), names.indexOf(name)]
      return { name, steps: steps?.length === 1 ? undefined : steps, twinAt: first < i ? first : undefined, ...options }
    })
    if (parsed.size >= parsedMax) parsed.clear()
    parsed.set(index, fields)
  }
  return fields
}

export const fieldCountOf = (index: string): number => fieldsIn(index).length

/** `indexOf` by collection and index, with the same bound. No entry is such an array itself. */
const heads = new Map<string, Map<string, Uint8Array>>()
let headCount = 0

const headOf = (collection: string, index: string): Uint8Array => {
  let head = heads.get(collection)?.get(index)
  if (head === undefined) {
    if (headCount++ % parsedMax === 0) heads.clear()
    head = indexOf(collection, index)
    heads.set(collection, (heads.get(collection) ?? new Map()).set(index, head))
  }
  return head
}

/** A view into a slab. */
const entryOf = (head: Uint8Array, parts: ReadonlyArray<Uint8Array>, packed: Uint8Array | undefined): Uint8Array => {
  let length = head.length + (packed?.length ?? 0)
  for (const part of parts) length += part.length
  const entry = newBytes(length)
  entry.set(head)
  let at = head.length
  for (const part of parts) {
    entry.set(part, at)
    at += part.length
  }
  if (packed !== undefined) entry.set(packed, at)
  return entry
}

/** The null of the tuple layer, which sorts before all other parts. */
const absent = Uint8Array.of(0)

/** A date is ordered as its milliseconds. */
const partOf = ({ ignoreCase, name: field }: Field, value: unknown): Uint8Array => {
  if (value === undefined || value === null) return absent
  const kind = typeof value === "object" && !isBytes(value) ? kindOf(value) : undefined
  if (kind !== undefined && kind !== "Date") {
    const advice = kind === "Array" || kind === "Set" ? `. An index on its elements is ${field}${eachElement}` : ""
    const problem = `a value of type ${kind} cannot be sorted; an index takes numbers, strings, bigints, booleans, dates and bytes`
    throw new Unindexable(field, problem + advice)
  }
  const part = kind === "Date" ? (value as Date).getTime() : value
  const problem = kind === "Date" && Number.isNaN(part) ? "an invalid date has no order" : problemOf(part)
  if (problem !== undefined) throw new Unindexable(field, problem)
  return packKey([ignoreCase && typeof part === "string" ? foldCase(part) : (part as KeyPart)])
}

/**
 * What the entries with these values in their first fields begin with; `tuplesWith` makes their range of it. Throws Unindexable if
 * a value cannot be ordered.
 */
export const entryStart = (collection: string, name: string, values: ReadonlyArray<unknown>): Uint8Array =>
  fieldsIn(name).reduce<Uint8Array>(
    (entry, field, i) => (i < values.length ? join(entry, partOf(field, values[i])) : entry),
    values.length === 0 ? indexOf(collection, name) : headOf(collection, name)
  )

const distinctParts = (field: Field, values: ReadonlyArray<unknown>): ReadonlyArray<Uint8Array> => {
  if (values.length <= 1) return [partOf(field, values[0])]
  const parts = new Map<string, Uint8Array>()
  for (const value of values) {
    const part = partOf(field, value)
    if (parts.set(mapKey(part), part).size > entriesPerRowMax) {
      throw new Unindexable(field.name, `a row can have ${entriesPerRowMax} different values in it at most`)
    }
  }
  return [...parts.values()].sort(Buffer.compare)
}

/** The packed values of each entry of the row, in ascending order. `isComplete`: the row has all fields. */
const tuplesOf = ({ field: name, isLiteral = false }: Omit<Index, "isUnique">, row: unknown) => {
  const fields = fieldsIn(name)
  let tuples: ReadonlyArray<Array<Uint8Array>> = [[]]
  let isComplete = true
  for (const field of fields) {
    // A field that is named twice has the same element at both positions.
    if (field.twinAt !== undefined) {
      for (const tuple of tuples) tuple.push(tuple[field.twinAt] ?? absent)
      continue
    }
    const values = valuesAt(row, field.name, isLiteral ? undefined : field.steps)
    if (values.length === 0 && field === fields[0] && !field.nulls) return { tuples: [], isComplete: false }
    isComplete &&= values.length > 0
    const parts = distinctParts(field, values)
    if (parts.length === 1) for (const tuple of tuples) tuple.push(parts[0] as Uint8Array)
    else if (tuples.length > 1) throw new Unindexable(plainNameOf(name), "it can have one array at most")
    else tuples = tuples.flatMap((tuple) => parts.map((part) => [...tuple, part]))
  }
  return { tuples, isComplete }
}

/** The only tuple of a row that has all fields, if none of them is a path. Most rows are such, and this allocates far less. */
const plainTupleOf = ({ field: name }: Index, row: unknown): Array<Uint8Array> | undefined => {
  const parts: Array<Uint8Array> = []
  for (const field of fieldsIn(name)) {
    const value = field.steps === undefined ? valuesAt(row, field.name)[0] : undefined
    if (value === undefined) return undefined
    parts.push(partOf(field, value))
  }
  return parts
}

/**
 * The keys of the entries of a row that is to be written, in ascending order. `packed` is the row's key. A row that lacks the first
 * field has none, unless the index has `nulls`. As in SQL, rows that lack a field are not the same for a unique index; an empty array
 * counts as lacking. Throws Unindexable if the row does not fit the index.
 */
export const newEntriesOf = (
  collection: string,
  index: Index,
  row: unknown,
  packed: Uint8Array
): ReadonlyArray<Uint8Array> => {
  const head = headOf(collection, index.field)
  const plain = plainTupleOf(index, row)
  const entry = plain && entryOf(head, plain, index.isUnique ? undefined : packed)
  if (entry !== undefined && entry.length <= keyBytesMax) return [entry]
  const { isComplete, tuples } = tuplesOf(index, row)
  const entries = tuples.map((tuple) => entryOf(head, tuple, index.isUnique && isComplete ? undefined : packed))
  for (const { length } of entries) {
    if (length <= keyBytesMax) continue
    throw new Unindexable(plainNameOf(index.field), `its entry takes ${length} bytes, and the limit is ${keyBytesMax}`)
  }
  return entries
}

/** True only if the rows have equal values in all fields of the index, and so the same entries. Paths are not compared. */
export const agreeInIndex = ({ field: name }: Index, one: unknown, other: unknown): boolean => {
  for (const field of fieldsIn(name)) {
    if (field.steps !== undefined) return false
    const a = valuesAt(one, field.name)[0]
    const b = valuesAt(other, field.name)[0]
    if (a !== b && !(a instanceof Date && b instanceof Date && a.getTime() === b.getTime())) return false
  }
  return true
}

/** Works like `newEntriesOf`, for a stored row. It can be older than the index; if it does not fit, it has no entries. */
export const storedEntriesOf: typeof newEntriesOf = (collection, index, row, packed) =>
  unlessUnindexable(() => newEntriesOf(collection, index, row, packed))

/** The sort keys of a stored row in the index, in ascending order. */
export const sortKeysOf = (
  collection: string,
  index: Omit<Index, "isUnique">,
  row: unknown,
  packed: Uint8Array
): ReadonlyArray<Uint8Array> =>
  unlessUnindexable(() =>
    tuplesOf(index, row).tuples.map((tuple) => entryOf(headOf(collection, index.field), tuple, packed))
  )

const unlessUnindexable = (make: () => ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> => {
  try {
    return make()
  } catch (error) {
    if (error instanceof Unindexable) return []
    throw error
  }
}
