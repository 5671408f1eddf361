/** Reads the values that a sort, a sum or a grouping needs from each row. */

import { CollectionError, errorIn, messageOfThrown } from "../../errors/errors.ts"
import { fieldOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import { rowsOf } from "../../format/layout.ts"
import { type FieldPicker, fieldPickerOf } from "../../format/pickFields.ts"
import { shown } from "../../format/shown.ts"
import { treeOf } from "../../schemas/libraries/treeOf.ts"
import { withAbsent } from "../../schemas/migrations/withDefaults.ts"
import { isUnchecked, mayHaveDefaults } from "../../schemas/structure/parts.ts"
import { andThen, type Schema } from "../../schemas/tree/Schema.ts"
import { returned } from "../../schemas/unknownFields/hidden.ts"
import { fieldTestOf } from "../../schemas/validation/readCheck.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Listed, Pages } from "../queries/Query.ts"
import { computedAmong, lacksAny, readValue, valueWithTimes } from "../rows/readValue.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { foldedPart, type Part, partOf, typeNameOf, whyUnordered } from "./order.ts"
import { nestedValueOf, type ValuePath, valuePathOf } from "./paths.ts"

export interface Column {
  readonly on: string | ((value: unknown, key: unknown) => unknown)
  /** Names the column in errors, such as `sort by "priority"`. */
  readonly label: string
  /** If `on` can be a path, the path that supplies the value when a row has no top-level field named `on`. */
  readonly path?: ValuePath | undefined
  /** True if the column's strings are compared in their folded form. */
  readonly ignoreCase?: boolean
}

const notSynchronous = (collection: string, label: string) =>
  errorIn(collection, `${label} must be synchronous, but it returned a promise`)

/**
 * Validates `on` and returns its column. In errors, `place` names the argument, and `call` precedes the name of a
 * field. `schema` is given for columns of rows, and enables paths. Columns of groups have no schema and no paths.
 */
export const columnOf = (collection: string, on: unknown, place: string, call: string, schema?: Schema): Column => {
  if (typeof on === "string") return { on, label: `${call} ${shown(on)}`, path: schema && valuePathOf(schema, on) }
  if (typeof on !== "function")
    throw errorIn(collection, `${place} must be a field name or a function, got ${shown(on)}`)
  const label = `the function of ${place}`
  // Refuse an async function at once, so that the mistake also shows while the list is empty.
  if (Reflect.get(on, Symbol.toStringTag) === "AsyncFunction") throw notSynchronous(collection, label)
  return { on: on as Column["on"], label }
}

/** The value of a column in a row, or in a group, which has no key. */
export const valueIn = (
  collection: string,
  { label, on }: Column,
  value: unknown,
  key: CollectionError["key"]
): unknown => {
  if (typeof on === "string") return typeof value === "object" && value !== null ? fieldOf(value, on) : undefined
  let result: unknown
  try {
    result = on(value, key)
  } catch (cause) {
    const problem = `${label} threw an error: ${messageOfThrown(cause)}`
    throw new CollectionError("invalid-value", problem, { collection, ...(key && { key }), cause })
  }
  if (typeof result !== "object" || typeof (result as Partial<PromiseLike<unknown>> | null)?.then !== "function")
    return result
  // Handle a possible rejection of the returned promise, because an unhandled rejection would end the process.
  void Promise.allSettled([result])
  throw notSynchronous(collection, label)
}

/**
 * Extracts the column values from rows, one row at a time, within a single call. After each row, `values` holds the
 * value of each column, followed by the top-level field of each path.
 */
export class ColumnReader {
  readonly values: Array<unknown>
  private readonly shapes: Shapes
  private readonly definition: AnyCollection
  private readonly columns: ReadonlyArray<Column>
  private readonly keyStart: number
  /** Decodes only the needed fields of a row. Undefined if a column is a function, which needs the whole row. */
  private readonly pick: FieldPicker | undefined
  private readonly mayAddFields: boolean
  /** For each field to decode, a test that fails if a read might refuse the row for that field. */
  private readonly tests: ReadonlyArray<(value: unknown) => boolean>
  /** The columns that a transform may compute for an old row. */
  private readonly computed: ReadonlyArray<string>
  /** The positions of the columns that are paths. */
  private readonly nested: Array<number> = []
  /** The fields to decode: the columns, followed by the top-level field of each path. */
  private readonly decoded: Array<Column>

  /**
   * The values are those that a read returns. With `asIndexed`, an old row also gets the fields that a transform computes,
   * as it does in an index. `find` needs that to give the same answer with and without one.
   */
  constructor(shapes: Shapes, definition: AnyCollection, columns: ReadonlyArray<Column>, { asIndexed = false } = {}) {
    const { name, schema } = definition
    this.decoded = [...columns]
    for (const [at, { label, path }] of columns.entries()) {
      if (path !== undefined) {
        this.nested.push(at)
        this.decoded.push({ on: path.parent, label })
      }
    }
    const fields = this.decoded.map(({ on }) => on)
    this.values = fields.map(() => undefined)
    this.shapes = shapes
    this.definition = definition
    this.columns = columns
    this.keyStart = rowsOf(name).length
    this.pick = fields.every((on) => typeof on === "string") ? fieldPickerOf(fields) : undefined
    this.tests = fields.flatMap((on) => (typeof on === "string" ? fieldTestOf(schema, on) : []))
    this.mayAddFields = !isUnchecked(schema) && mayHaveDefaults(treeOf(schema))
    const named = columns.flatMap(({ on }) => (typeof on === "string" ? on : []))
    this.computed = asIndexed ? computedAmong(definition, named) : []
  }

  /** Calls `visit` with the stored key and the size of each row, and `afterPage` when a page of rows can be freed. */
  async forEach(pages: Pages<Listed>, visit: (key: Uint8Array, bytes: number) => void, afterPage?: () => void) {
    for await (const page of pages) {
      for (let i = 0; i < page.length; i++) {
        const listed = page[i]!
        const reading = this.read(listed)
        if (reading !== undefined) await reading
        visit(listed.key, listed.row.encoded.length)
      }
      afterPage?.()
    }
  }

  /** Fills `values`. Returns a promise only if the schema is asynchronous. */
  read({ key, row }: Listed): Promise<void> | undefined {
    if (row.version === this.definition.migrations.length && this.tryPick(row.encoded)) {
      if (this.nested.length > 0) this.followPaths(key)
      return undefined
    }
    const read = readValue(this.definition, row, key, this.shapes)
    const value = this.computed.length === 0 ? read : this.withComputed(read, { key, row })
    return value instanceof Promise ? this.fillLater(value, key) : this.fillFrom(value, key)
  }

  /** Returns the comparable value of each column of the current row. */
  parts(key: Uint8Array): ReadonlyArray<Part> {
    return this.columns.map((_, at) => this.partAt(at, key))
  }

  /** Returns the comparable value of the column at this position. Throws if the value cannot be ordered. */
  partAt(at: number, key: Uint8Array): Part {
    const part = partOf(this.values[at])
    if (part === undefined) throw this.errorAt(key, `${this.columns[at]!.label}: ${whyUnordered(this.values[at])}`)
    return this.columns[at]!.ignoreCase === true ? foldedPart(part) : part
  }

  /** Returns the value of a column as a number to sum. Null and a missing value count as 0. */
  numberAt(at: number, key: Uint8Array): number {
    const value = this.values[at] ?? 0
    if (typeof value === "number") return value
    throw this.errorAt(key, `${this.columns[at]!.label}: only numbers can be summed, got ${typeNameOf(value)}`)
  }

  errorAt(stored: Uint8Array, problem: string): CollectionError {
    const { keyTypes, name: collection } = this.definition
    return new CollectionError("invalid-value", problem, {
      collection,
      key: unpackKey(stored, keyTypes, this.keyStart)
    })
  }

  /**
   * Fast path for a row that needs no migration: decodes only the needed fields. Returns false if the whole row must be
   * read, because a field does not fit the schema, or is absent and may have a default.
   *
   * A read changes such a row only by adding absent fields (see withDefaults.ts), so a stored field already has its
   * final value. Defaults inside a stored field matter only to a path. A path never takes the fast path then, because
   * its literal name is an absent field.
   */
  private tryPick(encoded: Uint8Array): boolean {
    const { pick, values } = this
    return pick?.(encoded, values) === true && !(this.mayAddFields && values.includes(undefined)) && this.fitsSchema()
  }

  /** Adds the computed columns that the result of a read lacks. */
  private withComputed(read: unknown, { key, row }: Pick<Listed, "key" | "row">): unknown {
    return andThen(read, (value) => {
      if (!lacksAny(value, this.computed)) return value
      const computing = valueWithTimes(this.definition, row, key, this.shapes, { computes: true })
      return andThen(computing, (whole) => withAbsent(value, whole))
    })
  }

  private followPaths(stored: Uint8Array): void {
    const { columns, nested, values } = this
    for (const [i, at] of nested.entries()) {
      if (values[at] !== undefined) continue
      const { label, path } = columns[at]!
      const errorOf = (problem: string): Error => this.errorAt(stored, `${label}: ${problem}`)
      values[at] = nestedValueOf(path!, values[columns.length + i], errorOf)
    }
  }

  private fitsSchema(): boolean {
    const { tests, values } = this
    for (let i = 0; i < tests.length; i++) if (!tests[i]!(values[i])) return false
    return true
  }

  private async fillLater(value: Promise<unknown>, stored: Uint8Array): Promise<void> {
    await this.fillFrom(await value, stored)
  }

  private fillFrom(value: unknown, stored: Uint8Array): Promise<void> | undefined {
    const visible = this.pick === undefined ? returned(this.definition, value) : value
    if (visible instanceof Promise) return visible.then((ready) => this.fill(value, ready, stored))
    this.fill(value, visible, stored)
    return undefined
  }

  /** A function gets `visible`, which lacks the hidden fields. A field name finds them too, as it does in `tryPick`. */
  private fill(value: unknown, visible: unknown, stored: Uint8Array): void {
    const { decoded, definition, values } = this
    const key = this.pick === undefined ? unpackKey(stored, definition.keyTypes, this.keyStart) : undefined
    for (let i = 0; i < decoded.length; i++) {
      const column = decoded[i]!
      values[i] = valueIn(definition.name, column, typeof column.on === "string" ? value : visible, key)
    }
    if (this.nested.length > 0) this.followPaths(stored)
  }
}
