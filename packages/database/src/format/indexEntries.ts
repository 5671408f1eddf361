/**
 * Builds the index entries of rows. A row's sort key in an index consists of the values of the indexed fields, followed
 * by the row's key. In a plain index, the entry's key is this sort key. In a unique index, the row's key is left out.
 * If the index is on an array, a row has one entry for each distinct element.
 */
import { isBytes, mapKey, newBytes } from "@reefkv/wire"
import { kindOf } from "./Copier.ts"
import { foldCase } from "./foldCase.ts"
import {
  eachElement,
  fieldsOfIndex,
  type IndexOptions,
  isFoldedAt,
  optionsOfIndex,
  plainNameOf,
  stepsOf,
  Unindexable,
  valuesAt
} from "./indexPaths.ts"
import { type KeyPart, packKey, problemOf } from "./key.ts"
import { indexOf, join, keyBytesMax } from "./layout.ts"

export interface Index {
  /** The index's stored name; see `indexNameOf`. */
  readonly field: string
  readonly isUnique: boolean
  /**
   * If true, each field is the literal name of a property, even if it contains a dot or brackets; see pathsInShape.ts.
   */
  readonly isLiteral?: boolean
}

/**
 * The maximum number of entries of one row in one index. Each entry is a key in the transaction that writes the row.
 */
export const entriesPerRowMax = 1_000

interface Field extends Omit<IndexOptions, "foldedAt"> {
  readonly name: string
  /** The steps of the field's path, or undefined if the field is a simple property. */
  readonly steps: ReadonlyArray<string> | undefined
  /** The position of an earlier field of the index with the same name, if there is one. */
  readonly twinAt: number | undefined
}

/**
 * The maximum size of the cache of parsed index names; a full cache is emptied. Names are cached because each write
 * needs the fields of each index.
 */
const parsedMax = 1_024
const parsed = new Map<string, ReadonlyArray<Field>>()

const fieldsIn = (index: string): ReadonlyArray<Field> => {
  let fields = parsed.get(index)
  if (fields === undefined) {
    const options = optionsOfIndex(index)
    fields = fieldsOfIndex(index).map((name, i, names) => {
      const [steps, first] = [stepsOf(name), names.indexOf(name)]
      return {
        name,
        steps: steps?.length === 1 ? undefined : steps,
        twinAt: first < i ? first : undefined,
        ignoreCase: isFoldedAt(options, first),
        nulls: options.nulls
      }
    })
    if (parsed.size >= parsedMax) parsed.clear()
    parsed.set(index, fields)
  }
  return fields
}

export const fieldCountOf = (index: string): number => fieldsIn(index).length

/** Returns a function that gives a row's values in one field of an index. A row that does not fit the path has none. */
export const fieldValuesOf = (
  index: string,
  at: number,
  isLiteral: boolean
): ((row: unknown) => ReadonlyArray<unknown>) => {
  const { name, steps } = fieldsIn(index)[at] as Field
  if (isLiteral || steps === undefined) return (row) => valuesAt(row, name)
  return (row) => unlessUnindexable(() => valuesAt(row, name, steps))
}

/**
 * Caches `indexOf` by collection and index, up to `parsedMax` entries. The cached arrays are only prefixes, and are
 * never returned as entries.
 */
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

const entryLength = (head: Uint8Array, parts: ReadonlyArray<Uint8Array>, packed: Uint8Array | undefined): number => {
  let length = head.length + (packed?.length ?? 0)
  for (const part of parts) length += part.length
  return length
}

/** Concatenates the parts of an entry's key. The result is a view into a shared slab. */
const entryOf = (head: Uint8Array, parts: ReadonlyArray<Uint8Array>, packed: Uint8Array | undefined): Uint8Array => {
  const entry = newBytes(entryLength(head, parts, packed))
  entry.set(head)
  let at = head.length
  for (const part of parts) {
    entry.set(part, at)
    at += part.length
  }
  if (packed !== undefined) entry.set(packed, at)
  return entry
}

/** The tuple encoding of null, which sorts before all other parts. */
const absent = Uint8Array.of(0)

/** Packs a field's value as a key part, or throws Unindexable. A date is packed as its milliseconds. */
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
 * Returns the key prefix of the entries whose leading fields have these values. Pass it to `tuplesWith` to get their
 * range. Throws Unindexable if a value cannot be ordered.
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

/**
 * Returns the packed field values of each of the row's entries, in ascending order. `isComplete` is true if the row has
 * all indexed fields.
 */
const tuplesOf = ({ field: name, isLiteral = false }: Omit<Index, "isUnique">, row: unknown) => {
  const fields = fieldsIn(name)
  let tuples: ReadonlyArray<Array<Uint8Array>> = [[]]
  let isComplete = true
  for (const field of fields) {
    // If the index names a field twice, repeat the same array element at both positions, instead of forming all
    // combinations.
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

/**
 * A fast path for `tuplesOf` that allocates far less. It handles the usual case, in which no field is a path and the
 * row has all fields, and otherwise returns undefined.
 */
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
 * Returns the index entry keys for a row that is about to be written, in ascending order. `packed` is the row's key.
 * Throws Unindexable if the row cannot be indexed.
 *
 * A row that lacks the first field has no entries, unless the index has the option `nulls`. As in SQL, rows that lack a
 * field never conflict in a unique index. An empty array counts as a missing field.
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
  const tail = index.isUnique && isComplete ? undefined : packed
  return tuples.map((tuple) => {
    // Check each length first, because a long field beside an array would be copied once for each element.
    const length = entryLength(head, tuple, tail)
    if (length <= keyBytesMax) return entryOf(head, tuple, tail)
    throw new Unindexable(plainNameOf(index.field), `its entry takes ${length} bytes, and the limit is ${keyBytesMax}`)
  })
}

/**
 * True if two rows certainly have the same entries, because their values are equal in all indexed fields. Always false
 * for an index on a path, whose values are not compared.
 */
export const agreeInIndex = ({ field: name }: Index, one: unknown, other: unknown): boolean => {
  for (const field of fieldsIn(name)) {
    if (field.steps !== undefined) return false
    const a = valuesAt(one, field.name)[0]
    const b = valuesAt(other, field.name)[0]
    if (a !== b && !(a instanceof Date && b instanceof Date && a.getTime() === b.getTime())) return false
  }
  return true
}

/**
 * Like `newEntriesOf`, for a row that is already stored. Such a row can be older than the index, so if it cannot be
 * indexed, the result is empty instead of an error.
 */
export const storedEntriesOf: typeof newEntriesOf = (collection, index, row, packed) =>
  unlessUnindexable(() => newEntriesOf(collection, index, row, packed))

/**
 * The sort keys of a stored row in the index, in ascending order. They are built one at a time, because a row that is
 * older than the index can have a field of any length beside an array.
 */
export const sortKeysOf = (
  collection: string,
  index: Omit<Index, "isUnique">,
  row: unknown,
  packed: Uint8Array
): IteratorObject<Uint8Array, undefined> =>
  unlessUnindexable(() => tuplesOf(index, row).tuples)
    .values()
    .map((tuple) => entryOf(headOf(collection, index.field), tuple, packed))

const unlessUnindexable = <A>(make: () => ReadonlyArray<A>): ReadonlyArray<A> => {
  try {
    return make()
  } catch (error) {
    if (error instanceof Unindexable) return []
    throw error
  }
}
