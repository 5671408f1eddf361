/** Computes the positions of a walk's rows in the query's sort order, and maps positions to keys of the source. */

import { fieldOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import { join, type Range, sharedRowsOf, tuplesWith } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { within } from "../keys/cursors.ts"
import { ColumnReader } from "../ordering/columns.ts"
import type { Position } from "../ordering/FirstRows.ts"
import { compareParts, foldedPart, type Part, partOf } from "../ordering/order.ts"
import type { Term } from "../ordering/terms.ts"
import type { Keyed, Listed } from "../queries/Query.ts"
import { fixedValueOf, type IndexColumn, type Order, type Source } from "./Source.ts"
import type { SourceReader } from "./SourceReader.ts"

/**
 * Returns the row's position in the sort order. If the row carries no sort values, they are decoded from its stored
 * fields. `withSortValues` omits the values only where that is correct.
 */
export const positionOf = (terms: ReadonlyArray<Term>, { key, row, sortValues: parts }: Keyed): Position => {
  if (parts !== undefined || row === undefined || terms.length === 0) return { parts: parts ?? [], key }
  const value = decodeValue(row.encoded)
  const fields = typeof value === "object" && value !== null ? value : {}
  const partFor = ({ ignoreCase, on }: Term): Part => {
    const part = partOf(fieldOf(fields, on as string)) ?? null
    return ignoreCase === true ? foldedPart(part) : part
  }
  return { parts: terms.map(partFor), key }
}

export class Positions {
  private readonly reader: SourceReader
  private readonly source: Source
  private readonly order: Order
  private readonly terms: ReadonlyArray<Term>
  /**
   * True if ties can be detected from index entries alone: two rows are tied if their entries differ only in the row
   * key at the end.
   */
  private readonly tiesByEntries: boolean
  private readonly mayOmitValues: boolean
  private sortValues: ColumnReader | undefined

  constructor(reader: SourceReader, source: Source, terms: ReadonlyArray<Term>) {
    const { path, prefix } = source
    const index = reader.stored.get(path)
    this.reader = reader
    this.source = source
    this.order = source.order as Order
    this.terms = terms
    this.tiesByEntries = index !== undefined && prefix.length + this.order.columns.length === path.fields.length
    const isStored = ({ on, path: nested }: Term): boolean =>
      nested === undefined &&
      path.columns.includes(on as string) &&
      index?.defaults.some(({ own }) => own.field === on) !== true
    this.mayOmitValues = (this.order.isExact || this.tiesByEntries) && terms.every(isStored)
  }

  /**
   * Attaches the sort values to the row if a function or the schema may supply them. Sort values that are plain stored
   * fields are decoded later, because most rows never need them.
   */
  withSortValues(listed: Listed): Listed | Promise<Listed> {
    const { definition, shapes } = this.reader
    if (this.terms.length === 0 || (this.mayOmitValues && listed.row.version === definition.migrations.length))
      return listed
    this.sortValues ??= new ColumnReader(shapes, definition, this.terms, { asIndexed: true })
    return withValuesOf(this.sortValues, listed)
  }

  /** Returns the row's values in the columns by which the source provides the query's order. */
  columnsOf(row: Listed): ReadonlyArray<Part> {
    const position = positionOf(this.terms, row)
    return this.order.columns.map((column) => this.valueOf(column, position))
  }

  isTied(a: Listed, b: Listed): boolean {
    if (!this.tiesByEntries) return areEqual(this.columnsOf(a), this.columnsOf(b))
    const [one, other] = [a.sortKey as Uint8Array, b.sortKey as Uint8Array]
    if (one.length - a.key.length !== other.length - b.key.length) return false
    const keyLength = a.key.length - sharedRowsOf(this.reader.definition.name).length
    for (let at = one.length - keyLength - 1; at >= 0; at--) if (one[at] !== other[at]) return false
    return true
  }

  /**
   * Narrows `all` to start at or shortly before the position. The caller must drop the remaining rows up to the
   * position.
   */
  seek(all: Range, position: Position): Range {
    const { conditions, path, prefix } = this.source
    const { isExact, reverse } = this.order
    const valueOf = (column: unknown): Part => this.valueOf(column, position)
    const fixedOf = (column: unknown) => fixedValueOf(conditions, this.terms, column)
    const index = this.reader.stored.get(path)
    let columns = index ? this.order.columns.slice(0, path.fields.length - prefix.length) : this.order.columns
    // A cursor from another range of a merge, or from another query, can contradict a condition. Only the columns before
    // that one then narrow the range. The rows that equal the cursor in all of them are all before it, or all after it.
    const sorted = [...this.terms.map(({ on }) => on), ...path.keyColumns]
    const sideOf = (column: unknown, fixed = fixedOf(column)): number =>
      fixed === undefined ? 0 : compareParts(fixed, valueOf(column))
    const otherAt = sorted.findIndex((column) => sideOf(column) !== 0)
    let skipsTies = false
    if (otherAt >= 0) {
      const earlier = sorted.slice(0, otherAt)
      const end = columns.findIndex((column) => !earlier.includes(column))
      if (end >= 0) columns = columns.slice(0, end)
      skipsTies =
        sideOf(sorted[otherAt]) > 0 === (this.terms[otherAt]?.reverse === true) &&
        earlier.every((column) => columns.includes(column as IndexColumn) || fixedOf(column) !== undefined)
    }
    const values = [...prefix, ...columns.map(valueOf)]
    const hasKey = index !== undefined && isExact && otherAt < 0 && (!index.isUnique || values.includes(null))
    const start = this.reader.startOf(path, values)
    const at = tuplesWith(hasKey ? join(start, position.key.subarray(index.rowPrefix.length)) : start)
    const edge = reverse === skipsTies ? at.start : at.end
    return within(all, reverse ? { start: all.start, end: edge } : { start: edge, end: all.end })
  }

  private valueOf(column: unknown, { key, parts }: Position): Part {
    const { keyTypes, name } = this.reader.definition
    const termAt = this.terms.findIndex(({ on }) => on === column)
    if (termAt >= 0) return parts[termAt] as Part
    const keyAt = this.source.path.keyColumns.indexOf(column as IndexColumn)
    if (keyAt >= 0) return unpackKey(key, keyTypes, sharedRowsOf(name).length)[keyAt] as Part
    return fixedValueOf(this.source.conditions, this.terms, column) as Part
  }
}

const areEqual = (a: ReadonlyArray<Part>, b: ReadonlyArray<Part>): boolean =>
  a.every((part, at) => compareParts(part, b[at] as Part) === 0)

const withValuesOf = (reader: ColumnReader, listed: Listed): Listed | Promise<Listed> => {
  const { key, row, sortKey } = listed
  const complete = (): Listed => ({ key, row, sortKey, sortValues: reader.parts(key) })
  return reader.read(listed)?.then(complete) ?? complete()
}
