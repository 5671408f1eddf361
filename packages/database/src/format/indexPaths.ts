/**
 * Parses the names of indexes, and extracts the values that they refer to from a row. Examples of indexed fields are
 * `email`, `address.city`, `tags[]` and `items[].sku`.
 */
import { kindOf } from "./Copier.ts"

/**
 * One field or a list of fields. With a list, rows are ordered by the first field, then by the second, and so on. Each
 * field can be a path.
 */
export type FieldNames = string | ReadonlyArray<string>

/** An index with options. A search refers to it by the fields in `on`. */
export interface IndexWithOptions<On> {
  /** The indexed field or path, or a list of them. */
  readonly on: On
  /**
   * Compares strings without regard to their case, or to whether their accents are composed. Rows keep their own
   * spelling. An index on several fields needs `ignoreCaseIn` instead.
   */
  readonly ignoreCase?: boolean | undefined
  /** Works like `ignoreCase`, but only for these fields of `on`, such as `["name"]`. */
  readonly ignoreCaseIn?: ReadonlyArray<string> | undefined
  /**
   * Includes the rows whose field is null or absent. `by(field, null)` finds them, and they sort first. A search with `to` leaves
   * them out, unless it has `from: null`. A unique index can have several of them.
   */
  readonly nulls?: boolean | undefined
}

/** The fields of an index as a definition declares them, with or without options. */
export type IndexFields = FieldNames | IndexWithOptions<FieldNames>

export interface IndexOptions {
  /** True if the index ignores the case of any field. */
  readonly ignoreCase: boolean
  /** The positions of those fields in ascending order, unless they are all fields. */
  readonly foldedAt?: ReadonlyArray<number>
  readonly nulls: boolean
}

const noOptions: IndexOptions = { ignoreCase: false, nulls: false }

export const isWithOptions = (index: IndexFields): index is IndexWithOptions<FieldNames> =>
  typeof index === "object" && index !== null && !Array.isArray(index)

/** Returns the stored name of a declared index. */
export const indexNameOf = (index: IndexFields): string => {
  if (!isWithOptions(index)) return Array.isArray(index) ? JSON.stringify(index) : String(index)
  const { ignoreCase, ignoreCaseIn } = index
  const fields = [index.on].flat()
  const nulls = index.nulls === true
  if (ignoreCaseIn === undefined) return indexNameWith(fields, { ignoreCase: ignoreCase === true, nulls })
  const foldedAt = fields.flatMap((field, at) => (ignoreCaseIn.includes(field) ? at : []))
  return indexNameWith(fields, { ignoreCase: true, nulls, ...(foldedAt.length < fields.length && { foldedAt }) })
}

/**
 * Returns the stored name of an index, which is its field, or its fields as a JSON array. An index with options always
 * uses the array, followed by a slash and a letter for each option: `["email"]/i`, `["team","leftAt"]/in`. If it folds
 * only some fields, the array begins with an empty string and their positions: `["",[1],"tenant","name"]/i`.
 * foldsInShape.ts explains that form.
 */
export const indexNameWith = (fields: ReadonlyArray<string>, { foldedAt, ignoreCase, nulls }: IndexOptions): string => {
  const letters = (ignoreCase ? "i" : "") + (nulls ? "n" : "")
  if (letters === "") return fields.length === 1 ? fields.join() : JSON.stringify(fields)
  return `${JSON.stringify(foldedAt === undefined ? fields : ["", foldedAt, ...fields])}/${letters}`
}

const nameWithOptions = /^(\[".*"\])\/(i|n|in)$/s

export const hasOptions = (name: string): boolean => name.startsWith("[") && nameWithOptions.test(name)

const partlyFoldedStart = /^\["",\[([\d,]+)\],/

/** True if the index ignores the case of some fields, but not of all. */
export const isPartlyFolded = (name: string): boolean => hasOptions(name) && partlyFoldedStart.test(name)

export const optionsOfIndex = (name: string): IndexOptions => {
  if (!hasOptions(name)) return noOptions
  const letters = name.slice(name.lastIndexOf("/"))
  const options = { ignoreCase: letters.includes("i"), nulls: letters.includes("n") }
  const foldedAt = partlyFoldedStart.exec(name)?.[1]?.split(",").map(Number)
  return foldedAt === undefined ? options : { ...options, foldedAt }
}

export const fieldsOfIndex = (name: string): ReadonlyArray<string> => {
  if (hasOptions(name)) return JSON.parse(name.slice(0, name.lastIndexOf("/")).replace(partlyFoldedStart, "["))
  return /^\[".*","/s.test(name) ? JSON.parse(name) : [name]
}

/** True if the index ignores the case of its field at this position. */
export const isFoldedAt = ({ foldedAt, ignoreCase }: IndexOptions, at: number): boolean =>
  foldedAt?.includes(at) ?? ignoreCase

/** The name without the options. Searches, errors and events use it. */
export const plainNameOf = (name: string): string =>
  hasOptions(name) ? indexNameWith(fieldsOfIndex(name), noOptions) : name

/** The step `[]` of a path. Every other step is the name of a property. */
export const eachElement = "[]"

/**
 * Matches one segment of a path: a property name followed by any number of `[]`. The name itself may contain a word in
 * brackets, as the names of HTML form fields do: `price[usd]`.
 */
const segment = /^([^[\]]+(?:\[\p{L}[^[\]]*\])*)((?:\[\])*)$/u

/**
 * Splits a path into its steps. For example, `items[].sku` has the steps `items`, `[]` and `sku`. Returns undefined if
 * the field is not a valid path.
 */
export const stepsOf = (field: string): ReadonlyArray<string> | undefined => {
  const steps: Array<string> = []
  for (const part of field.split(".")) {
    const [, name, brackets = ""] = segment.exec(part) ?? []
    if (name === undefined) return undefined
    steps.push(name)
    for (let at = 0; at < brackets.length; at += eachElement.length) steps.push(eachElement)
  }
  return steps
}

/** Returns the fields of an index that are paths with more than one step. */
export const pathsOfIndex = (name: string): ReadonlyArray<string> =>
  // Take a shortcut, because every search calls this, and most names contain neither a dot nor `[]`.
  !name.includes(".") && !name.includes(eachElement)
    ? []
    : fieldsOfIndex(name).filter((field) => (stepsOf(field)?.length ?? 0) > 1)

export const hasElements = (field: string): boolean => stepsOf(field)?.includes(eachElement) === true

/** The error for a value that cannot be stored in an index. */
export class Unindexable extends Error {
  readonly field: string

  constructor(field: string, problem: string) {
    // The name of an index on several fields is a JSON array, which has its own quotes.
    super(`index on ${field.startsWith('["') ? field : JSON.stringify(field)}: ${problem}`)
    this.field = field
  }
}

/**
 * Reads a top-level field of a row. Inherited properties such as a Map's `size` count as fields, but the properties of
 * `Object.prototype` do not.
 */
export const fieldOf = (row: object, field: string): unknown =>
  field in Object.prototype && !Object.hasOwn(row, field) ? undefined : Reflect.get(row, field)

/**
 * Returns a field's values in a row, without null and undefined. If the field is a path, pass its `steps`. A property
 * whose literal name is the whole path takes precedence. Throws Unindexable if the row has an array where the path has
 * no `[]`, or no array where it has `[]`.
 */
export const valuesAt = (row: unknown, field: string, steps?: ReadonlyArray<string>): ReadonlyArray<unknown> => {
  if (typeof row !== "object" || row === null) return []
  if (steps === undefined || Object.hasOwn(row, field)) {
    const value = fieldOf(row, field)
    return value === undefined || value === null ? [] : [value]
  }
  const values: Array<unknown> = []
  const collect = (value: unknown, at: number): void => {
    if (value === undefined || value === null) return
    const step = steps[at]
    if (step === undefined) return void values.push(value)
    const kind = typeof value === "object" ? kindOf(value) : typeof value
    const isList = kind === "Array" || kind === "Set"
    if (step === eachElement) {
      if (!isList) throw new Unindexable(field, `${pathOf(steps, at)} must be an array or a Set, got ${kind}`)
      for (const element of value as Iterable<unknown>) collect(element, at + 1)
    } else if (at > 0 && (isList || kind === "Map")) {
      const advice = isList ? `its elements are ${pathOf(steps, at)}[]` : "a path cannot name its entries"
      throw new Unindexable(field, `${pathOf(steps, at)} is of type ${kind}; ${advice}`)
    } else if (typeof value === "object" && Object.hasOwn(value, step)) collect(Reflect.get(value, step), at + 1)
  }
  collect(row, 0)
  return values
}

/** Formats the first `length` steps as a path, for error messages. */
export const pathOf = (steps: ReadonlyArray<string>, length: number): string =>
  steps.slice(0, length).join(".").replaceAll(`.${eachElement}`, eachElement)
