/**
 * Yields the rows of one result page of a `find`, in the query's order. The rows come from a walk, which reads a source
 * that is already in that order or merges such ranges, or from a sort. The position of the last row is kept, so that a sort can continue
 * where a walk has stopped, and vice versa.
 */
import { join, type Range, tuplesWith } from "../../format/layout.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import { rangeAfter, within } from "../keys/cursors.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { type Selection, selectRows, unlimited } from "../lists/selectRows.ts"
import { sortedFinder } from "../lists/sortedQuery.ts"
import { comparePositions, type Position } from "../ordering/FirstRows.ts"
import { compareParts, keptMax, type Part } from "../ordering/order.ts"
import type { Term } from "../ordering/terms.ts"
import type { Listed, Pages, RowFinder } from "../queries/Query.ts"
import { equalTo, rowTestOf } from "./conditions.ts"
import { mergeRanges } from "./mergeRanges.ts"
import type { OpenFind } from "./OpenFind.ts"
import { Positions, positionOf } from "./Positions.ts"
import { fixedValueOf, type IndexColumn, ignoresCase, type Order, type Source, sourceOf } from "./Source.ts"
import type { SourceReader } from "./SourceReader.ts"
import { Ties } from "./Ties.ts"
import type { Trial } from "./Trial.ts"

/** The state of one walk. */
interface Walk {
  readonly source: Source
  readonly order: Order
  readonly test: Selection["where"]
  readonly positions: Positions
  readonly ties: Ties
  /** The range of the source. */
  readonly all: Range
  /** The part of `all` that is still to be read, including the current round. */
  remaining: Range
  lastRead: Listed | undefined
}

/** Decides whether a walk should be abandoned, from the number of rows that its filter has rejected. */
export type GiveUp = (rejected: number) => Promise<boolean> | false

const inOrder = (terms: ReadonlyArray<Term>, rows: ReadonlyArray<Listed>): ReadonlyArray<Listed> =>
  rows
    .map((row) => ({ row, position: positionOf(terms, row) }))
    .sort((a, b) => comparePositions(terms, a.position, b.position))
    .map(({ row }) => row)

export class OrderedRows {
  /** The number of rows that are still needed. */
  wanted: number
  /** If set, the trial counts the rows that are tested, and can interrupt the read to switch to a better plan. */
  trial: Trial | undefined
  private offset: number
  /** The position after which the current walk has begun. */
  private cursor: Position | undefined
  /** The last row that was taken or skipped since `cursor`. */
  private last: Listed | undefined
  private rejected = 0
  /** False for a range of a merge whose rows are tested after they are merged. */
  private testsRows = true
  private readonly reader: SourceReader
  private readonly terms: ReadonlyArray<Term>
  private readonly selection: Selection
  private readonly slices = new TimeSlices()

  constructor({ after, reader, selection, terms }: Omit<OpenFind, "input">, wanted: number) {
    this.reader = reader
    this.terms = terms
    this.selection = selection
    this.offset = selection.offset
    this.cursor = after
    this.wanted = wanted
  }

  /**
   * Returns a finder that sorts the remaining rows. The finder reads the whole source, or all of `rows` if that is
   * given.
   */
  sorted(source: Source, rows = this.reader.finderOf(source), offset = this.offset): RowFinder {
    const { definition, shapes, view } = this.reader
    const limit = this.offset - offset + Math.min(this.selection.limit, this.wanted)
    const selection = { offset, limit, where: this.testOf(source) }
    return sortedFinder({ shapes, definition, terms: this.terms, selection }, view, this.watched(rows), this.after)
  }

  /** All matching rows, in the order of the source. */
  unsorted(source: Source, rows = this.reader.finderOf(source)): Pages<Listed> {
    const selection = { offset: 0, limit: unlimited, where: this.testOf(source) }
    return selectRows(this.watched(rows), selection)
  }

  /** Returns the source restricted to the rows that have these values in these fields. */
  narrowed(source: Source, fields: ReadonlyArray<IndexColumn>, values: ReadonlyArray<Part>): Source {
    const conditions = new Map(source.conditions)
    for (const [at, field] of fields.map(String).entries())
      conditions.set(field, equalTo(field, values[at] as Part, ignoresCase(conditions, this.terms, field)))
    return sourceOf(source.path, conditions, this.terms) as Source
  }

  /** Reads the source in its own order, in rounds of growing size. Returns false if `givesUp` has stopped the walk. */
  async *walk(source: Source, givesUp?: GiveUp): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    if (source.order?.isMerged === true) return yield* this.merge(source, givesUp)
    const walk = this.begin(source)
    const { test, ties } = walk
    if (source.next?.values !== undefined) return yield* this.eachValue(source, walk.remaining, givesUp)
    // Skip the offset without reading rows only if the walk cannot be abandoned. Unread rows leave no position from
    // which a sort could continue.
    const maySkip = this.offset > 0 && test === undefined && this.cursor === undefined && givesUp === undefined
    // Read up to two extra rows: the seek returns the cursor's row again, and one more row is needed to see that a
    // group of ties has ended.
    const extraRows = (this.cursor === undefined ? 0 : 1) + (walk.order.isExact ? 0 : 1)
    let finder = maySkip ? await this.skipOffset(walk) : this.finderOfRemaining(walk)
    let roundSize = this.offset + this.wanted + extraRows

    while (true) {
      let rowsRead = 0
      for await (const page of finder.rows(roundSize > Number.MAX_SAFE_INTEGER ? unlimited : roundSize)) {
        rowsRead += page.length
        const taken = await this.takeMatches(walk, page)
        if (taken.length > 0) yield taken
        if (this.wanted === 0) return true
        if (this.trial?.isDue === true) await this.trial.review()
        if (givesUp !== undefined && (await givesUp(this.rejected))) return false
        if (ties.areTooMany) break
      }
      if (ties.areTooMany) {
        if (!(yield* this.group(this.splitOffTies(walk), givesUp))) return false
        if (this.wanted === 0) return true
        roundSize = this.offset + this.wanted + extraRows
      } else if (rowsRead < roundSize) break
      else roundSize *= 2
      walk.remaining = this.rangeAfterLastRead(walk)
      finder = this.finderOfRemaining(walk)
    }
    if (ties.first !== undefined) yield this.takeSorted(ties.drain(), [])
    return true
  }

  /** Begins a walk after the last row that was taken or skipped. */
  private begin(source: Source): Walk {
    const { after, reader, terms } = this
    this.cursor = after
    this.last = undefined
    const test = this.testOf(source)
    const positions = new Positions(reader, source, terms)
    const all = reader.rangeOf(source)
    const remaining = after === undefined ? all : positions.seek(all, after)
    const order = source.order as Order
    // If a group of ties can be walked in the other direction, do that as soon as it is known to fill the page.
    const ties = new Ties(order.depth > order.columns.length ? this.offset + this.wanted : undefined)
    return { source, order, test, positions, ties, all, remaining, lastRead: undefined }
  }

  private finderOfRemaining({ all, order, remaining, source }: Walk): RowFinder {
    return this.reader.finderIn(source, all, remaining, order.reverse)
  }

  private rangeAfterLastRead({ lastRead, order, remaining, source }: Walk): Range {
    const { key, sortKey } = lastRead as Listed
    const keyInSource = sortKey === undefined ? key : join(this.reader.startOf(source.path, []), sortKey)
    return rangeAfter(remaining, keyInSource, order.reverse)
  }

  /**
   * Returns the matching rows whose position in the result is final, and holds back an unfinished group of ties. Stops
   * early once there are enough rows, or too many ties.
   */
  private async takeMatches(walk: Walk, page: ReadonlyArray<Listed>): Promise<ReadonlyArray<Listed>> {
    const { order, positions, test, ties } = walk
    const yielding = this.slices.before(2 * page.length)
    if (yielding !== undefined) await yielding
    const taken: Array<Listed> = []
    for (let i = 0; i < page.length && this.wanted > 0 && !ties.areTooMany; i++) {
      const candidate = page[i] as Listed
      walk.lastRead = candidate
      const matches = test === undefined || test(candidate)
      if (!(matches instanceof Promise ? await matches : matches)) {
        this.rejected += 1
        continue
      }
      const reading = positions.withSortValues(candidate)
      const row = reading instanceof Promise ? await reading : reading
      if (order.isExact) this.take(row, taken)
      else {
        if (ties.first !== undefined && !positions.isTied(row, ties.first)) this.takeSorted(ties.drain(), taken)
        ties.add(row)
      }
    }
    return taken
  }

  /** Removes the current group of ties from the walk, with its unread rows, and returns it as a source of its own. */
  private splitOffTies(walk: Walk): Source {
    const { all, order, positions, source, ties } = walk
    const [first] = ties.drain()
    const values = positions.columnsOf(first as Listed)
    const tied = tuplesWith(this.reader.startOf(source.path, [...source.prefix, ...values]))
    const beyond = order.reverse ? { start: all.start, end: tied.start } : { start: tied.end, end: all.end }
    walk.remaining = within(walk.remaining, beyond)
    return this.narrowed(source, order.columns, values)
  }

  /** Skips as much of the offset as is possible without reading rows. Returns a finder for the remaining rows. */
  private async skipOffset(walk: Walk): Promise<RowFinder> {
    if (!walk.order.isExact) {
      walk.remaining = await this.skipGroups(walk)
      return this.finderOfRemaining(walk)
    }
    const finder = this.finderOfRemaining(walk)
    const passed = await finder.skip(this.offset)
    this.offset -= passed?.skipped ?? 0
    return passed?.rest ?? finder
  }

  private get after(): Position | undefined {
    return this.last === undefined ? this.cursor : positionOf(this.terms, this.last)
  }

  /** Skips the groups of ties that lie completely within the offset, without reading them. Returns the remaining range. */
  private async skipGroups({ all, order, positions, source }: Walk): Promise<Range> {
    const { reader } = this
    const { reverse } = order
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

  /** Reads the rows for each value of `anyOf` that lies in the range, in the order of the values. */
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

  /** Walks all ranges of the source from the same position, and takes their rows in the query's order. */
  private async *merge(source: Source, givesUp?: GiveUp): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    const { after, reader, terms } = this
    const { path, ranges = [] } = source
    // An order passes over the columns that a condition fixes. If the range does not serve that condition, only the rows
    // that pass its test are in order.
    const isOrderedByTest = ({ conditions, residual }: Source): boolean =>
      residual.some(({ field }) => path.columns.includes(field) && fixedValueOf(conditions, terms, field) !== undefined)
    // A locked row can be out of order in its range, and a range that resumed after it would skip rows.
    if (reader.mayHaveNewerRows) return yield* this.group({ ...source, order: undefined })
    // Test the rows after the merge, so that a range without matches is read only as far as the page reaches. That needs the
    // sort values of rows that do not match, which is safe only for the values of an index: other terms can throw.
    const testsLate = terms.every(({ on }) => path.columns.includes(on as string)) && !ranges.some(isOrderedByTest)
    const test = testsLate ? this.testOf(source) : undefined
    const selection = { ...this.selection, offset: 0, limit: unlimited }
    // Each range begins with twice its even share of the rows.
    const share = Math.ceil((2 * (this.offset + this.wanted)) / ranges.length)
    const walks = ranges.map((range) => {
      const rows = new OrderedRows({ after, reader, selection, terms }, 0)
      rows.testsRows = !testsLate
      rows.trial = testsLate ? undefined : this.trial
      return rows.inRounds(range, share)
    })
    for await (const page of mergeRanges(terms, walks)) {
      const taken: Array<Listed> = []
      for (let i = 0; i < page.length && this.wanted > 0; i++) {
        const matches = test === undefined || test(page[i]!)
        if (matches instanceof Promise ? await matches : matches) this.take(page[i]!, taken)
        else this.rejected += 1
      }
      if (taken.length > 0) yield taken
      if (this.wanted === 0) return true
      if (this.trial?.isDue === true) await this.trial.review()
      if (givesUp !== undefined && (await givesUp(this.rejected))) return false
    }
    return true
  }

  /** Walks the source for as long as the caller takes rows. No round exceeds the limit of a sort of ties. */
  private async *inRounds(source: Source, firstSize: number): Pages<Listed> {
    for (let size = firstSize; this.wanted === 0; size *= 2) {
      this.wanted = Math.min(Math.max(size, 1), keptMax)
      yield* this.walk(source)
    }
  }

  private async *group(source: Source, givesUp?: GiveUp): AsyncGenerator<ReadonlyArray<Listed>, boolean> {
    if (source.order !== undefined) return yield* this.walk(source, givesUp)
    // Apply the offset here and not in the sort, because the offset can reach beyond this group.
    const pages: Pages<Listed> = this.sorted(source, undefined, 0).rows(this.offset + this.wanted)
    for await (const page of pages) yield this.takeSorted(page, [])
    return true
  }

  /**
   * Adds the row to `taken`, unless the cursor or the offset excludes it. Rows arrive in order, so once a row is past
   * the cursor, later rows need no comparison with the cursor.
   */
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

  private watched(finder: RowFinder): RowFinder {
    return this.trial?.watching(finder) ?? finder
  }

  private testOf({ conditions, residual }: Source): Selection["where"] {
    if (!this.testsRows) return undefined
    const { definition, mayHaveNewerRows, shapes } = this.reader
    const tested = mayHaveNewerRows ? [...conditions.values()] : residual
    const { where } = this.selection
    const test = rowTestOf(shapes, definition, tested, where && (this.trial?.remembering(where) ?? where))
    return test && (this.trial?.counting(test) ?? test)
  }
}
