/** Implements `groupBy` of a list. It keeps only the fields and the running aggregates of each group, and no rows. */
import { checkOptions } from "@reefkv/client"
import { CollectionError, errorIn } from "../../errors/errors.ts"
import { kindOf } from "../../format/Copier.ts"
import { shown } from "../../format/shown.ts"
import { isFields } from "../../schemas/structure/Fields.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type Column, ColumnReader, columnOf, valueIn } from "../ordering/columns.ts"
import { Heap } from "../ordering/Heap.ts"
import {
  compareParts,
  detached,
  idOf,
  keptBytesMax,
  keptMax,
  type Part,
  partOf,
  sizeOf,
  typeNameOf,
  whyUnordered
} from "../ordering/order.ts"
import { columnsMax, compareByTerms, type Term, termsOf } from "../ordering/terms.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { type Report, Sum } from "./sum.ts"

const kinds = ["sum", "min", "max"] as const

interface Aggregate extends Column {
  readonly kind: (typeof kinds)[number]
  /** The name of the aggregate in the result. */
  readonly name: string
}

/** A minimum or a maximum. */
interface Extreme {
  part: Part
  value: unknown
}

interface Group {
  readonly fields: ReadonlyArray<unknown>
  count: number
  /** The running result of each aggregate. */
  readonly results: ReadonlyArray<Sum | Extreme>
}

type Result = Record<string, unknown>

const aggregatesOf = (
  { name: collection, schema }: AnyCollection,
  kind: Aggregate["kind"],
  given: unknown
): ReadonlyArray<Aggregate> => {
  if (given === undefined) return []
  const wrong = () =>
    errorIn(
      collection,
      `groupBy: ${kind} must be an array of field names, or an object such as { result: "field" }, got ${shown(given)}`
    )
  if (typeof given !== "object" || given === null || !(Array.isArray(given) || kindOf(given) === "Object"))
    throw wrong()
  const pairs: Array<readonly [unknown, unknown]> = Array.isArray(given)
    ? Array.from(given, (name: unknown) => [name, name])
    : Object.entries(given)
  if (pairs.length > columnsMax) throw errorIn(collection, `groupBy: ${kind} accepts at most ${columnsMax} fields`)
  return pairs.map(([name, on]) => {
    if (typeof name !== "string") throw wrong()
    return { ...columnOf(collection, on, `${kind} ${shown(name)}`, `${kind} of`, schema), kind, name }
  })
}

const checkDistinct = (collection: string, names: ReadonlyArray<string>): void => {
  const twice = names.find((name, i) => names.indexOf(name) < i)
  if (twice === undefined) return
  const advice = `The group's fields, count, and the results of sum, min and max need different names, as in max: { longest: "minutes" }`
  throw errorIn(collection, `groupBy: the name ${shown(twice)} is used twice. ${advice}`)
}

/** Validates the arguments of `groupBy`, and returns the function that groups the rows. */
export const grouping = (
  shapes: Shapes,
  definition: AnyCollection,
  by: unknown,
  options: Readonly<Partial<Record<Aggregate["kind"] | "sort", unknown>>>
): Report<Array<Result>> => {
  const { name: collection } = definition
  if (typeof by !== "function")
    throw errorIn(collection, `groupBy needs a function, such as (row) => ({ status: row.status }), got ${shown(by)}`)
  const byColumn = columnOf(collection, by, "groupBy", "groupBy")
  checkOptions(`${collection}: groupBy`, options, ["max", "min", "sort", "sum"])
  const aggregates = kinds.flatMap((kind) => aggregatesOf(definition, kind, options[kind]))
  const terms = options.sort === undefined ? [] : termsOf(collection, options.sort)
  checkDistinct(collection, ["count", ...aggregates.map(({ name }) => name)])
  return async (rows) => {
    const reader = new ColumnReader(shapes, definition, [...aggregates, byColumn])
    const groups = new Groups(collection, reader, aggregates, terms)
    await reader.forEach(rows, (key) => groups.add(key))
    return groups.sorted()
  }
}

class Groups {
  private readonly collection: string
  /** Reads the column of each aggregate, followed by the result of the `by` function. */
  private readonly reader: ColumnReader
  private readonly aggregates: ReadonlyArray<Aggregate>
  private readonly terms: ReadonlyArray<Term>
  private readonly groups = new Map<unknown, Group>()
  /** The names of the grouping fields, as `by` has returned them for the first row. */
  private names: ReadonlyArray<string> = []
  /** The names of all properties of a result. */
  private resultNames: ReadonlyArray<string> = []
  /** The values of the grouping fields of the current row. */
  private readonly parts: Array<Part> = []
  private bytes = 0

  constructor(
    collection: string,
    reader: ColumnReader,
    aggregates: ReadonlyArray<Aggregate>,
    terms: ReadonlyArray<Term>
  ) {
    this.collection = collection
    this.reader = reader
    this.aggregates = aggregates
    this.terms = terms
  }

  /** Adds the row that the reader has just read. */
  add(key: Uint8Array): void {
    const { aggregates, reader } = this
    const group = this.groupOf(reader.values[aggregates.length], key)
    group.count += 1
    for (let i = 0; i < aggregates.length; i++) {
      const result = group.results[i]!
      if (result instanceof Sum) {
        result.add(reader.numberAt(i, key))
        continue
      }
      const part = reader.partAt(i, key)
      const sign = aggregates[i]!.kind === "min" ? -1 : 1
      if (part === null || (result.part !== null && sign * compareParts(part, result.part) <= 0)) continue
      this.grow(sizeOf(part) - sizeOf(result.part))
      result.value = detached(reader.values[i])
      result.part = typeof part === "number" ? part : (result.value as Part)
    }
  }

  async sorted(): Promise<Array<Result>> {
    const { collection, terms } = this
    type Placed = { readonly result: Result; readonly parts: ReadonlyArray<Part> }
    const heap = new Heap<Placed>((a, b) => compareByTerms(terms, a.parts, b.parts))
    const slices = new TimeSlices()
    for (const [id, { count, fields, results }] of this.groups) {
      const yielding = slices.before(4 + this.resultNames.length)
      if (yielding !== undefined) await yielding
      const values = [...fields, count, ...results.map((one) => (one instanceof Sum ? one.total : one.value))]
      // Use `Object.fromEntries`, because assigning a result named `__proto__` would set the prototype.
      const result = Object.fromEntries(this.resultNames.map((name, i) => [name, values[i]]))
      const parts = terms.map((term) => {
        const value = valueIn(collection, term, result, undefined)
        const part = partOf(value)
        if (part !== undefined) return part
        const problem = `groupBy: ${term.label} in the group (${fields.map((one) => shown(one)).join(", ")}): ${whyUnordered(value)}`
        throw new CollectionError("invalid-value", problem, { collection })
      })
      for (const field of fields) parts.push(partOf(field) as Part)
      heap.push({ result, parts })
      this.groups.delete(id)
    }
    return (await heap.drain()).map(({ result }) => result)
  }

  private groupOf(given: unknown, key: Uint8Array): Group {
    if (!isFields(given)) {
      const problem = `the function of groupBy must return an object, such as ({ status: row.status }), got ${typeNameOf(given)}`
      throw this.reader.errorAt(key, problem)
    }
    const own = Object.keys(given)
    if (this.groups.size === 0) this.setNames(own)
    const { names, parts } = this
    let isSame = own.length === names.length
    for (let i = 0; isSame && i < names.length; i++) isSame = own[i] === names[i] || own.includes(names[i]!)
    if (!isSame) {
      const problem = `the function of groupBy must return the same fields for each row, got ${shown(own.join(", "))} after ${shown(names.join(", "))}`
      throw this.reader.errorAt(key, problem)
    }
    for (let i = 0; i < names.length; i++) {
      const value = given[names[i]!]
      const part = partOf(value)
      if (part === undefined) throw this.reader.errorAt(key, `groupBy ${shown(names[i])}: ${whyUnordered(value)}`)
      parts[i] = part
    }
    return this.groups.get(idOf(parts)) ?? this.newGroup(given)
  }

  private setNames(names: ReadonlyArray<string>): void {
    this.names = names
    this.resultNames = [...names, "count", ...this.aggregates.map(({ name }) => name)]
    checkDistinct(this.collection, this.resultNames)
    for (const { on } of this.terms) {
      if (typeof on !== "string" || this.resultNames.includes(on)) continue
      const known = this.resultNames.map((name) => shown(name)).join(", ")
      throw errorIn(this.collection, `groupBy: sort names ${shown(on)}, but a group has only ${known}`)
    }
  }

  private newGroup(given: Result): Group {
    if (this.groups.size === keptMax) throw this.tooLarge(`more than ${keptMax} groups`)
    const fields = this.names.map((name) => detached(given[name] ?? null))
    const parts = fields.map((field) => partOf(field) as Part)
    const results = this.aggregates.map(({ kind }) => (kind === "sum" ? new Sum() : { part: null, value: null }))
    this.grow(parts.reduce<number>((sum, part) => sum + sizeOf(part), results.length * sizeOf(null)))
    const group = { fields, count: 0, results }
    this.groups.set(idOf(parts), group)
    return group
  }

  private grow(bytes: number): void {
    this.bytes += bytes
    if (this.bytes > keptBytesMax) throw this.tooLarge(`more than ${keptBytesMax / 2 ** 20} MiB of fields and results`)
  }

  private tooLarge(what: string): Error {
    const problem = `groupBy has ${what}. Narrow the list, or loop over an index on the fields of the groups`
    return errorIn(this.collection, problem, "invalid-argument", "too-large")
  }
}
