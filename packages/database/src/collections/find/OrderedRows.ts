/**
 * Yields the rows of one page of a `find`, in their order. It keeps the position of the last row, so that a sort can
 * continue where a walk has stopped, and the other way round.
 */
import { join, type Range, sharedRowsOf, tuplesWith } from "@reefkv/format/internal"
import { pageBytesMax } from "../../common/PageSize.ts"
import { keyReadsOf } from "../../common/read.ts"
import { TimeSlices } from "../../common/TimeSlices.ts"
import { rangeAfter, within } from "../keys/cursors.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { type Selection, unlimited } from "../lists/selectRows.ts"
import { sortedFinder } from "../lists/sortedQuery.ts"
import type { Listed, Pages, RowFinder } from "../queries/Query.ts"
import { comparePositions, type Position } from "../reports/FirstRows.ts"
import { compareParts, type Part } from "../reports/order.ts"
import type { Term } from "../reports/terms.ts"
import { equalTo, rowTestOf } from "./conditions.ts"
import { Positions, positionOf } from "./Positions.ts"
import { type IndexColumn, type Order, type Source, sourceOf } from "./Source.ts"
import type { SourceReader } from "./SourceReader.ts"

/** A walk sorts this many rows with equal values in memory. More of them get a search of their own. */
const tiesMax = 64

/** Gets the number of rows that a walk has read in vain, and says whether it should stop. */
export type GiveUp = (rejected: number) => Promise<boolean> | false

const inOrder = (terms: ReadonlyArray<Term>, rows: ReadonlyArray<Listed>): ReadonlyArray<Listed> =>
  rows
    .map((row) => ({ row, position: positionOf(terms, row) }))
    .sort((a, b) => comparePositions(terms, a.position, b.position))
    .map(({ row }) => row)

export class OrderedRows {
  /** The rows that are still needed. */
  wanted: number
  private offset: number
  /** Where the current walk has begun. */
  private cursor: Position | undefined
  /** The last row that was taken or skipped since then. */
  private last: Listed | undefined
  private rejected = 0
  private readonly reader: SourceReader
  private readonly terms: ReadonlyArray<Term>
  private readonly selection: Selection
  private readonly slices = new TimeSlices()

  constructor(
    reader: SourceReader,
    terms: ReadonlyArray<Term>,
    selection: Selection,
    after: Position | undefined,
    wanted: number
  ) {
    this.reader = reader
    this.terms = terms
    this.selection = selection
    this.offset = selection.offset
    this.cursor = after
    this.wanted = wanted
  }

  /** The finder of the remaining rows. It reads all of the source, or of `rows` in its place. */
  sorted(source: Source, rows = this.reader.finderOf(source), offset = this.offset): RowFinder {
    const { definition, shapes, view } = this.reader
    const limit = this.offset - offset + Math.min(this.selection.limit, this.wanted)
    const selection = { offset, limit, where: this.testOf(source) }
    return sortedFinder({ shapes, definition, terms: this.terms, selection }, view, rows, this.after)
  }

  /** The rows of the source that have these values in these fields. */
  narrowed(source: Source, fields: ReadonlyArray<IndexColumn>, values: ReadonlyArray<Part>): Source {
    const conditions = new Map(source.conditions)
    for (const [at, field] of fields.entries()) conditions.set(`${field}`, equalTo(`${field}`, values[at] as Part))
    return sourceOf(source.path, conditions, this.terms) as Source
  }

  /** Reads the source in its own order, in rounds of growing size. Returns false if it has given up. */
  async *walk(source: Source, givesUp?: GiveUp): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    const { after, reader, terms } = this
    this.cursor = after
    this.last = undefined
    const { columns, isExact, reverse } = source.order as Order
    const test = this.testOf(source)
    const positions = new Positions(reader, source, terms)
    const all = reader.rangeOf(source)
    let range = after === undefined ? all : positions.seek(all, after)
    if (source.next?.values !== undefined) return yield* this.eachValue(source, range, givesUp)
    // Skipped rows leave no position, from which a sort could continue.
    const maySkip = this.offset > 0 && test === undefined && after === undefined && givesUp === undefined
    if (maySkip && !isExact) range = await this.skipGroups(source, positions, all)
    let finder: RowFinder = reader.finderIn(source, all, range, reverse)
    if (maySkip && isExact) {
      const passed = await finder.skip(this.offset)
      this.offset -= passed?.skipped ?? 0
      finder = passed?.rest ?? finder
    }
    let ties: Array<Listed> = []
    let tiedBytes = 0
    // The seek finds the cursor's row again, and one more row shows that a group of ties has ended.
    const firstSize = (): number => this.offset + this.wanted + (after === undefined ? 0 : 1) + (isExact ? 0 : 1)

    for (let size = firstSize(); ; finder = reader.finderIn(source, all, range, reverse)) {
      let count = 0
      let last: Listed | undefined
      let hasManyTies = false
      for await (const page of finder.rows(size > Number.MAX_SAFE_INTEGER ? unlimited : size)) {
        const yielding = this.slices.before(2 * page.length)
        if (yielding !== undefined) await yielding
        const taken: Array<Listed> = []
        for (let i = 0; i < page.length && this.wanted > 0 && !hasManyTies; i++) {
          last = page[i] as Listed
          const matches = test === undefined || test(last)
          if (!(matches instanceof Promise ? await matches : matches)) {
            this.rejected += 1
            continue
          }
          const reading = positions.withSortValues(last)
          const row = reading instanceof Promise ? await reading : reading
          if (isExact) {
            this.take(row, taken)
            continue
          }
          if (ties.length > 0 && !positions.isTied(row, ties[0] as Listed)) {
            this.takeSorted(ties, taken)
            ties = [row]
            tiedBytes = row[1].encoded.length
            continue
          }
          hasManyTies = ties.push(row) > tiesMax || tiedBytes > pageBytesMax
          tiedBytes += row[1].encoded.length
        }
        count += page.length
        if (taken.length > 0) yield taken
        if (this.wanted === 0) return true
        if (givesUp !== undefined && (await givesUp(this.rejected))) return false
        if (hasManyTies) break
      }
      if (hasManyTies) {
        const values = positions.columnsOf(ties[0] as Listed)
        if (!(yield* this.group(this.narrowed(source, columns, values), givesUp))) return false
        if (this.wanted === 0) return true
        const tied = tuplesWith(reader.startOf(source.path, [...source.prefix, ...values]))
        range = within(range, reverse ? { start: all.start, end: tied.start } : { start: tied.end, end: all.end })
        ties = []
        tiedBytes = 0
      } else if (count < size) break
      const { 0: key, 2: sortKey } = last as Listed
      range = rangeAfter(range, sortKey === undefined ? key : join(reader.startOf(source.path, []), sortKey), reverse)
      size = hasManyTies ? firstSize() : 2 * size
    }
    if (ties.length > 0) yield this.takeSorted(ties, [])
    return true
  }

  private get after(): Position | undefined {
    return this.last === undefined ? this.cursor : positionOf(this.terms, this.last)
  }

  /** Skips the groups of ties that lie completely within the offset, without reading them. Returns the remaining range. */
  private async skipGroups(source: Source, positions: Positions, all: Range): Promise<Range> {
    const { reader } = this
    const { reverse } = source.order as Order
    const passed = await reader.finderIn(source, all, all, reverse).skip(this.offset)
    if (passed === undefined) return all
    for await (const [first] of passed.rest.rows(1)) {
      if (first === undefined) continue
      const rest = positions.seek(all, positionOf(this.terms, await positions.withSortValues(first)))
      const before = reverse ? { start: rest.end, end: all.end } : { start: all.start, end: rest.start }
      const skipped = await reader.finderIn(source, before).count(this.offset)
      this.offset -= skipped ?? 0
      return skipped === undefined ? all : rest
    }
    this.offset -= passed.skipped
    return { start: all.start, end: all.start }
  }

  /** Walks those values of `anyOf` that are in the range. */
  private async *eachValue(
    source: Source,
    range: Range,
    givesUp?: GiveUp
  ): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    const { columns, reverse } = source.order as Order
    const values = [...(source.next?.values?.values() ?? [])].sort(compareParts)
    for (const value of reverse ? values.reverse() : values) {
      if (this.wanted === 0) break
      if (!isIn(range, this.reader.startOf(source.path, [...source.prefix, value]))) continue
      if (!(yield* this.group(this.narrowed(source, columns, [value]), givesUp))) return false
    }
    return true
  }

  private async *group(source: Source, givesUp?: GiveUp): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    if (source.order !== undefined) return yield* this.walk(source, givesUp)
    // The offset can reach beyond this group, so it is counted here and not by the sort.
    const pages: Pages<Listed> = this.sorted(source, undefined, 0).rows(this.offset + this.wanted)
    for await (const page of pages) yield this.takeSorted(page, [])
    return true
  }

  /** The rows come in order, so those after the first one that follows the cursor need no comparison. */
  private take(row: Listed, taken: Array<Listed>): void {
    const { cursor, last, terms } = this
    if (this.wanted === 0) return
    if (last === undefined && cursor !== undefined && comparePositions(terms, positionOf(terms, row), cursor) <= 0)
      return
    this.last = row
    if (this.offset > 0) this.offset -= 1
    else {
      this.wanted -= 1
      taken.push(row)
    }
  }

  private takeSorted(rows: ReadonlyArray<Listed>, taken: Array<Listed>): ReadonlyArray<Listed> {
    for (const row of rows.length === 1 ? rows : inOrder(this.terms, rows)) this.take(row, taken)
    return taken
  }

  private testOf({ conditions, residual }: Source): Selection["where"] {
    const { definition, shapes, view } = this.reader
    // A row that the transaction has locked can be newer than its index entries.
    const mayBeNewer =
      view.isolation !== undefined &&
      keyReadsOf(view)?.mayHaveLocked(tuplesWith(sharedRowsOf(definition.name))) === true
    return rowTestOf(shapes, definition, mayBeNewer ? [...conditions.values()] : residual, this.selection.where)
  }
}
