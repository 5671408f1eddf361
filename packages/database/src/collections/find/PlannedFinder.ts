/**
 * Plans a `find` in one snapshot or transaction, and runs the plan. A plan that turns out to be expensive is replaced
 * while it runs. A plan either walks a source that is already in the query's order, or reads a whole source and sorts
 * it. PlannedTotals.ts computes counts, sums and other totals.
 */
import { KvError } from "../../errors/errors.ts"
import { unlimited } from "../lists/selectRows.ts"
import { byRowsOnly, type Keyed, type Listed, type Pages, type RowFinder } from "../queries/Query.ts"
import type { OpenFind } from "./OpenFind.ts"
import { type GiveUp, OrderedRows } from "./OrderedRows.ts"
import { PlannedTotals, totalOf } from "./PlannedTotals.ts"
import {
  cheapestOf,
  fewRows,
  narrowestOf,
  type Plan,
  planPage,
  planScan,
  rowCostOf,
  walksWithoutCount
} from "./plan.ts"
import { type Replanner, replannerOf } from "./Replanner.ts"
import type { Source } from "./Source.ts"
import { betterPlanIn, plannedIfLong } from "./Trial.ts"

/** A walk compares its cost with the cost of a sort each time that its cost has grown by this factor. */
const budgetGrowth = 4

export const emptyFinder: RowFinder = {
  ...byRowsOnly,
  rows: async function* () {},
  count: async () => 0,
  total: async () => 0
}

/**
 * Finds the rows of a `find`. This finder applies `where` and `offset` itself, so the caller must not apply them again.
 */
export class PlannedFinder implements RowFinder {
  private readonly find: OpenFind
  /** A sort that has seen all matching rows, and so knows the total. */
  private completeSort: RowFinder | undefined

  constructor(find: OpenFind) {
    this.find = find
  }

  rows(limit: number): Pages<Listed> {
    const planned = planPage(this.find.input, this.find.selection.offset + limit).next()
    if (planned.done !== true) return this.rowsByCounts(limit)
    const [plan, page] = [planned.value, new OrderedRows(this.find, limit)]
    const replanning = replannerOf(this.find, plan)
    if (replanning === undefined) return this.rowsByPlan(plan, page)
    this.find.reader.adopt(replanning)
    return this.rowsOnTrial(plan, page, replanning.replanner)
  }

  /**
   * Lists keys without reading values, if the query is equivalent to a plain `by` or `list`. Returns undefined for
   * other queries, because their cursors need the values of a row.
   */
  async keys(limit: number): Promise<Pages<Keyed> | undefined> {
    const { after, input, selection, terms } = this.find
    if (terms.length > 0 || after !== undefined || selection.offset > 0 || input.hasWhere) return undefined
    const source = input.sources.find(
      ({ isSparse, order, residual }) => order?.isExact && residual.length === 0 && !isSparse
    )
    return source && this.find.reader.finderOf(source).keys(limit)
  }

  async skip(): Promise<undefined> {}

  count(limit: number): Promise<number | undefined> {
    return new PlannedTotals(this.find).count(limit)
  }

  total(): Promise<number> {
    return this.completeSort === undefined ? new PlannedTotals(this.find).total() : totalOf(this.completeSort)
  }

  allRows(wantsOrder: boolean): Pages<Listed> | undefined {
    return new PlannedTotals(this.find).allRows(wantsOrder)
  }

  /** Runs the first plan under a trial, which may find a better plan. */
  private async *rowsOnTrial(first: Plan, page: OrderedRows, replanner: Replanner): Pages<Listed> {
    page.trial = replanner.trial((input) => planPage(input, this.find.selection.offset + page.wanted))
    try {
      yield* this.rowsByPlan(first, page, replanner)
    } catch (error) {
      yield* this.resumeAfterLastRow(betterPlanIn(error), page, replanner)
    } finally {
      // End the trial, because `total` may reuse the sort, and must not be interrupted.
      page.trial.end()
    }
  }

  /** The better plan continues the same `page`, which remembers the last row that the first plan has taken. */
  private resumeAfterLastRow(better: Plan, page: OrderedRows, replanner: Replanner): Pages<Listed> {
    // An interrupted sort has not seen all rows, and so does not know the total.
    this.completeSort = undefined
    return this.rowsByPlan(better, page, replanner)
  }

  /**
   * Runs a query whose plan depends on row counts. Most queries select few rows, so this begins to sort the narrowest
   * source at once, and counts the sources only if the narrowest source turns out to be long.
   */
  private async *rowsByCounts(limit: number): Pages<Listed> {
    const { input, reader } = this.find
    const choose = (): Promise<Plan> => reader.run(planPage(input, this.find.selection.offset + limit))
    const page = new OrderedRows(this.find, limit)
    const source = narrowestOf(input.sources)
    if (source === undefined || source.used.length === 0 || input.hasTotal)
      return yield* this.rowsByPlan(await choose(), page)
    try {
      yield* this.sort(page, page.sorted(source, plannedIfLong(source, reader.finderOf(source), choose)))
    } catch (error) {
      yield* this.restartPage(betterPlanIn(error), page)
    }
  }

  /** A sort is interrupted before it yields its first row, so the better plan fills the whole page. */
  private restartPage(better: Plan, page: OrderedRows): Pages<Listed> {
    return this.rowsByPlan(better, page)
  }

  private rowsByPlan({ method, source }: Plan, page: OrderedRows, replanner?: Replanner): Pages<Listed> {
    const input = replanner?.input ?? this.find.input
    if (method === "sort") {
      this.completeSort = page.sorted(source)
      return this.sort(page, this.completeSort, input)
    }
    const mayGiveUp = input.mayCount && source.residual.length > 0 && input.sources.length > 1
    return mayGiveUp || source.isSparse ? this.walk(source, page, mayGiveUp, replanner) : page.walk(source)
  }

  private async *sort(page: OrderedRows, sort: RowFinder, input = this.find.input): Pages<Listed> {
    try {
      yield* sort.rows(page.wanted)
    } catch (error) {
      if (!(error instanceof KvError && error.code === "too-large")) throw error
      // The sort was too large, so fall back to a walk, which has no size limit. No row has been yielded yet, because a
      // sort fails before its first row. A query without `sort` can always walk the primary key.
      page.trial?.end()
      for (const source of new Set([...input.sources, ...this.find.input.sources])) {
        if (source.order === undefined) continue
        if (walksWithoutCount(source) || (await this.find.reader.count({ source, limit: "absent" })) === 0)
          return yield* this.walk(source, page, false)
      }
      throw error
    }
  }

  private async *walk(source: Source, page: OrderedRows, mayGiveUp: boolean, replanner?: Replanner): Pages<Listed> {
    const { reader } = this.find
    const input = replanner?.input ?? this.find.input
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
