/**
 * Plans a `find` in one snapshot or transaction, and runs the plan. A plan that turns out to be expensive is replaced
 * while it runs. A plan either walks a source that is already in the query's order, or reads a whole source and sorts
 * it. A total is an aggregate over all matching rows, such as a count or a sum.
 */
import { mapKey } from "@reefkv/wire"
import { KvError } from "../../errors/errors.ts"
import { keyReadsOf } from "../../store/read.ts"
import { type Selection, unlimited } from "../lists/selectRows.ts"
import type { Keyed, Listed, Pages, RowFinder } from "../queries/Query.ts"
import type { Position } from "../reports/FirstRows.ts"
import type { Term } from "../reports/terms.ts"
import { type GiveUp, OrderedRows } from "./OrderedRows.ts"
import {
  cheapestOf,
  fewRows,
  narrowestOf,
  type Plan,
  type PlanInput,
  type Planning,
  planPage,
  planScan,
  planTotal,
  rowCostOf,
  secondInputOf,
  walksWithoutCount
} from "./plan.ts"
import { Replanner } from "./Replanner.ts"
import { SortBuffer } from "./SortBuffer.ts"
import { fixedValueOf, type Source } from "./Source.ts"
import type { SourceReader } from "./SourceReader.ts"
import { BetterPlanFound, plannedIfLong, type Trial } from "./Trial.ts"

/** A walk compares its cost with the cost of a sort each time that its cost has grown by this factor. */
const budgetGrowth = 4

const without = (keys: ReadonlySet<string>, finder: RowFinder): RowFinder => ({
  ...finder,
  rows: async function* (limit) {
    for await (const page of finder.rows(limit)) yield page.filter(([key]) => !keys.has(mapKey(key)))
  }
})

export const emptyFinder: RowFinder = {
  rows: async function* () {},
  keys: async () => undefined,
  count: async () => 0,
  total: async () => 0,
  skip: async () => undefined
}

/**
 * Finds the rows of a `find`. This finder applies `where` and `offset` itself, so the caller must not apply them again.
 */
export class PlannedFinder implements RowFinder {
  private readonly reader: SourceReader
  private readonly input: PlanInput
  private readonly terms: ReadonlyArray<Term>
  private readonly selection: Selection
  private readonly after: Position | undefined
  /** A sort that has seen all matching rows, and so knows the total. */
  private completeSort: RowFinder | undefined

  constructor(
    reader: SourceReader,
    input: PlanInput,
    terms: ReadonlyArray<Term>,
    selection: Selection,
    after: Position | undefined
  ) {
    this.reader = reader
    this.input = input
    this.terms = terms
    this.selection = selection
    this.after = after
  }

  rows(limit: number): Pages<Listed> {
    const planned = planPage(this.input, this.selection.offset + limit).next()
    if (planned.done !== true) return this.rowsByCounts(limit)
    const [plan, page] = [planned.value, this.orderedRows(limit)]
    const replanner = this.replannerOf(plan)
    return replanner === undefined ? this.rowsByPlan(plan, page) : this.rowsOnTrial(plan, page, replanner)
  }

  /**
   * Lists keys without reading values, if the query is equivalent to a plain `by` or `list`. Returns undefined for
   * other queries, because their cursors need the values of a row.
   */
  async keys(limit: number): Promise<Pages<Keyed> | undefined> {
    const { after, input, selection, terms } = this
    if (terms.length > 0 || after !== undefined || selection.offset > 0 || input.hasWhere) return undefined
    const source = input.sources.find(
      ({ isSparse, order, residual }) => order?.isExact && residual.length === 0 && !isSparse
    )
    return source && this.reader.finderOf(source).keys(limit)
  }

  async skip(): Promise<undefined> {}

  count(limit: number): Promise<number | undefined> {
    return this.scan(limit, (rows, source) => rows.sorted(source).count(limit))
  }

  async total(): Promise<number> {
    const totalOf = async (sort: RowFinder): Promise<number> => (await sort.total?.()) as number
    if (this.completeSort !== undefined) return totalOf(this.completeSort)
    return this.scan(unlimited, (rows, source) => totalOf(rows.sorted(source)))
  }

  allRows(wantsOrder: boolean): Pages<Listed> | undefined {
    const { limit, offset } = this.selection
    if (limit !== unlimited || offset > 0 || this.after !== undefined) return undefined
    if (!wantsOrder) return this.eachRowOnce()
    const planned = planPage(this.input, unlimited).next()
    const source = planned.done === true ? planned.value.source : undefined
    const needsNoSort = source?.residual.length === 0 && !source.isSparse && this.walksAnyLength(source)
    return needsNoSort ? this.walkAll(source, this.selection) : this.sortedIfPossible()
  }

  /**
   * Reads the same rows as an unsorted total, and sorts them in memory. If the rows exceed the limits of a sort,
   * switches to a walk. If no source can be walked, yields the rows unsorted.
   */
  private async *sortedIfPossible(): Pages<Listed> {
    let buffer: SortBuffer | undefined = new SortBuffer(this.reader, this.terms)
    for await (const page of this.eachRowOnce()) {
      if (buffer === undefined) {
        yield page
        continue
      }
      await buffer.add(page)
      if (!buffer.isUnsortable) continue
      const source = buffer.hasUnorderedValue ? undefined : await this.sourceOfLongTotal()
      if (source !== undefined) return yield* this.walkAgain(source, buffer.rows)
      yield* buffer.pages()
      buffer = undefined
    }
    if (buffer !== undefined) yield* buffer.pages()
  }

  /** Whether a total can walk this source, however many rows it has. */
  private walksAnyLength(source: Source): boolean {
    const { input, terms } = this
    const { order, path, prefix } = source
    if (order === undefined) return false
    // A transaction or a live query must read what its unsorted total reads, or it could conflict with more writes.
    if (!input.mayCount && (planScan(input).next().value !== source || secondInputOf(input, source) !== undefined))
      return false
    // A walk sorts each group of ties, and such a group can exceed the sort limits too. That cannot happen if the tied
    // rows are ordered only by their keys.
    const servesAll = this.termsServedBy(source).length === terms.length
    return order.isExact || (servesAll && prefix.length + order.columns.length === path.fields.length)
  }

  private termsServedBy({ conditions, order }: Source): ReadonlyArray<Term> {
    const { terms } = this
    return terms.filter(
      ({ on }) => order?.columns.includes(on as string) || fixedValueOf(conditions, terms, on) !== undefined
    )
  }

  /**
   * Walks the whole source for a total. Sort terms that the source's order does not serve are dropped: they cannot
   * change the order, and reading them could fail on values that cannot be sorted.
   */
  private walkAll(source: Source, selection: Selection): Pages<Listed> {
    return new OrderedRows(this.reader, this.termsServedBy(source), selection, undefined, unlimited).walk(source)
  }

  private async sourceOfLongTotal(): Promise<Source | undefined> {
    for (const source of this.input.sources) {
      if (!this.walksAnyLength(source)) continue
      if (!source.isSparse || (await this.reader.count({ source, limit: "absent" })) === 0) return source
    }
    return undefined
  }

  /** Starts over with a walk of `source`. `where` is not called again for the rows that it has already accepted. */
  private walkAgain(source: Source, accepted: ReadonlyArray<Position>): Pages<Listed> {
    const { selection } = this
    const { where: given } = selection
    const keys = new Set(given && accepted.map(({ key }) => mapKey(key)))
    const where = given && ((listed: Listed) => keys.has(mapKey(listed[0])) || given(listed))
    return this.walkAll(source, { ...selection, where })
  }

  /**
   * Yields each matching row once, in any order. After a switch to a better plan, the rows that the first plan has
   * yielded are left out, so that the program's callbacks get no row twice.
   */
  private async *eachRowOnce(): Pages<Listed> {
    const { input, reader } = this
    const choose = async (): Promise<Plan> => ({ source: await reader.run(planScan(input)), method: "sort" })
    // As for a page, begin with the narrowest source without waiting for estimates. Plan again if that source turns out
    // to be long, unless a page would walk it.
    const narrowest = input.mayCount ? narrowestOf(input.sources) : undefined
    const beginsAtOnce = narrowest !== undefined && narrowest.used.length > 0
    const source = beginsAtOnce ? narrowest : (await choose()).source
    const plansLate = beginsAtOnce && !walksWithoutCount(source)
    const [rows, first] = [this.orderedRows(unlimited), reader.finderOf(source)]
    rows.trial = this.trialOf(source, planScan)
    const yielded = new Set<string>()
    try {
      for await (const page of rows.unsorted(source, plansLate ? plannedIfLong(source, first, choose) : first)) {
        const mayChange = plansLate ? yielded.size + page.length <= fewRows : rows.trial?.hasEnded === false
        if (mayChange) for (const [key] of page) yielded.add(mapKey(key))
        yield page
      }
    } catch (error) {
      if (!(error instanceof BetterPlanFound)) throw error
      yield* rows.unsorted(error.plan.source, without(yielded, reader.finderOf(error.plan.source)))
    }
  }

  /** Computes a count from one source. Starts over if the trial finds a better source. */
  private async scan<Answer>(
    limit: number,
    compute: (rows: OrderedRows, source: Source) => Promise<Answer>
  ): Promise<Answer> {
    const source = await this.reader.run(planTotal(this.input))
    const rows = this.orderedRows(limit)
    rows.trial = this.trialOf(source, planTotal)
    try {
      return await compute(rows, source)
    } catch (error) {
      if (!(error instanceof BetterPlanFound)) throw error
      return compute(rows, error.plan.source)
    }
  }

  private trialOf(source: Source, choose: (input: PlanInput) => Planning<Source>): Trial | undefined {
    return this.replannerOf({ source, method: "sort" })?.trial(function* (input) {
      return { source: yield* choose(input), method: "sort" }
    })
  }

  /**
   * Runs the first plan under a trial. If the trial finds a better plan, that plan continues after the last row that
   * the first plan has taken.
   */
  private async *rowsOnTrial(first: Plan, page: OrderedRows, replanner: Replanner): Pages<Listed> {
    page.trial = replanner.trial((input) => planPage(input, this.selection.offset + page.wanted))
    try {
      yield* this.rowsByPlan(first, page, replanner)
    } catch (error) {
      if (!(error instanceof BetterPlanFound)) throw error
      this.completeSort = undefined
      yield* this.rowsByPlan(error.plan, page, replanner)
    } finally {
      // End the trial, because `total` may reuse the sort, and must not be interrupted.
      page.trial.end()
    }
  }

  /** Returns the replanner for the first plan, or undefined if that plan needs no trial. */
  private replannerOf(first: Plan): Replanner | undefined {
    const { input, reader } = this
    if (input.mayCount || first.source.residual.length === 0 || keyReadsOf(reader.view) === undefined) return undefined
    // Do not switch if the transaction has locked rows that may be newer than their index entries. Another index could
    // lack such a row.
    const second = reader.mayHaveNewerRows ? undefined : secondInputOf(input, first.source)
    return second && new Replanner(reader, this.terms, first, second)
  }

  private orderedRows(limit: number): OrderedRows {
    return new OrderedRows(this.reader, this.terms, this.selection, this.after, limit)
  }

  /**
   * Runs a query whose plan depends on row counts. Most queries select few rows, so this begins to sort the narrowest
   * source at once, and counts the sources only if the narrowest source turns out to be long.
   */
  private async *rowsByCounts(limit: number): Pages<Listed> {
    const { input, reader } = this
    const choose = (): Promise<Plan> => reader.run(planPage(input, this.selection.offset + limit))
    const page = this.orderedRows(limit)
    const source = narrowestOf(input.sources)
    if (source === undefined || source.used.length === 0 || input.hasTotal)
      return yield* this.rowsByPlan(await choose(), page)
    try {
      yield* this.sort(page, page.sorted(source, plannedIfLong(source, reader.finderOf(source), choose)))
    } catch (error) {
      if (!(error instanceof BetterPlanFound)) throw error
      yield* this.rowsByPlan(error.plan, page)
    }
  }

  private rowsByPlan({ method, source }: Plan, page: OrderedRows, replanner?: Replanner): Pages<Listed> {
    const input = replanner?.input ?? this.input
    if (method === "sort") {
      this.completeSort = page.sorted(source)
      return this.sort(page, this.completeSort, input)
    }
    const mayGiveUp = input.mayCount && source.residual.length > 0 && input.sources.length > 1
    return mayGiveUp || source.isSparse ? this.walk(source, page, mayGiveUp, replanner) : page.walk(source)
  }

  private async *sort(page: OrderedRows, sort: RowFinder, input = this.input): Pages<Listed> {
    try {
      yield* sort.rows(page.wanted)
    } catch (error) {
      if (!(error instanceof KvError && error.code === "too-large")) throw error
      // The sort was too large, so fall back to a walk, which has no size limit. No row has been yielded yet, because a
      // sort fails before its first row. A query without `sort` can always walk the primary key.
      page.trial?.end()
      for (const source of new Set([...input.sources, ...this.input.sources])) {
        if (source.order === undefined) continue
        if (walksWithoutCount(source) || (await this.reader.count({ source, limit: "absent" })) === 0)
          return yield* this.walk(source, page, false)
      }
      throw error
    }
  }

  private async *walk(source: Source, page: OrderedRows, mayGiveUp: boolean, replanner?: Replanner): Pages<Listed> {
    const { reader } = this
    const input = replanner?.input ?? this.input
    let budget = fewRows * rowCostOf(source)
    let cheapest: Source | undefined
    const reconsider = async (spent: number): Promise<boolean> => {
      if (cheapest !== undefined) return true
      const estimate = await reader.run(cheapestOf(input.sources, budgetGrowth * spent), replanner === undefined)
      cheapest = estimate?.source
      const other = cheapest === source ? undefined : cheapest
      if (other !== undefined && (await replanner?.allows({ source: other, method: "sort" })) === false)
        cheapest = source
      budget = cheapest === source ? unlimited : (estimate?.cost ?? budgetGrowth * spent)
      return spent > budget
    }
    const givesUp: GiveUp = (rejected) =>
      rejected * rowCostOf(source) > budget && reconsider(rejected * rowCostOf(source))
    if (!(yield* page.walk(source, mayGiveUp ? givesUp : undefined)))
      return yield* this.rowsByPlan({ source: cheapest as Source, method: "sort" }, page, replanner)
    // In a reverse walk, the rows that a sparse index lacks come last, so read them now. An ascending walk is chosen
    // only if the planner has counted no such rows.
    if (page.wanted === 0 || !source.isSparse || source.order?.reverse !== true) return
    if (input.mayCount && (await reader.count({ source, limit: "absent" })) === 0) return
    const absent = page.narrowed(await reader.run(planScan(input)), source.path.fields.slice(0, 1), [null])
    yield* absent.order === undefined ? page.sorted(absent).rows(page.wanted) : page.walk(absent)
  }
}
