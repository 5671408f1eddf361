/**
 * Plans and runs the totals of a `find`. A total is an aggregate over all matching rows, such as a count or a sum.
 * PlannedFinder.ts reads the pages.
 */
import { mapKey } from "@reefkv/wire"
import { type Selection, unlimited } from "../lists/selectRows.ts"
import type { Position } from "../ordering/FirstRows.ts"
import type { Term } from "../ordering/terms.ts"
import { type Listed, type Pages, type RowFinder, withRows } from "../queries/Query.ts"
import type { OpenFind } from "./OpenFind.ts"
import { OrderedRows } from "./OrderedRows.ts"
import {
  fewRows,
  narrowestOf,
  type Plan,
  type PlanInput,
  type Planning,
  planPage,
  planScan,
  planTotal,
  secondInputOf,
  walksWithoutCount
} from "./plan.ts"
import { replannerOf } from "./Replanner.ts"
import { SortBuffer } from "./SortBuffer.ts"
import { fixedValueOf, type Source } from "./Source.ts"
import { betterPlanIn, plannedIfLong, type Trial } from "./Trial.ts"

const without = (keys: ReadonlySet<string>, finder: RowFinder): RowFinder =>
  withRows(finder, async function* (limit) {
    for await (const page of finder.rows(limit)) yield page.filter(({ key }) => !keys.has(mapKey(key)))
  })

/** Returns the number of rows that a sort has matched. */
export const totalOf = async (sort: RowFinder): Promise<number> => (await sort.total?.()) as number

export class PlannedTotals {
  private readonly find: OpenFind

  constructor(find: OpenFind) {
    this.find = find
  }

  count(limit: number): Promise<number | undefined> {
    return this.scan(limit, (rows, source) => rows.sorted(source).count(limit))
  }

  total(): Promise<number> {
    return this.scan(unlimited, (rows, source) => totalOf(rows.sorted(source)))
  }

  allRows(wantsOrder: boolean): Pages<Listed> | undefined {
    const { limit, offset } = this.find.selection
    if (limit !== unlimited || offset > 0 || this.find.after !== undefined) return undefined
    if (!wantsOrder) return this.eachRowOnce()
    const planned = planPage(this.find.input, unlimited).next()
    const source = planned.done === true ? planned.value.source : undefined
    const needsNoSort = source?.residual.length === 0 && !source.isSparse && this.walksAnyLength(source)
    return needsNoSort ? this.walkAll(source, this.find.selection) : this.sortedIfPossible()
  }

  /**
   * Reads the same rows as an unsorted total, and sorts them in memory. If the rows exceed the limits of a sort,
   * switches to a walk. If no source can be walked, yields the rows unsorted.
   */
  private async *sortedIfPossible(): Pages<Listed> {
    let buffer: SortBuffer | undefined = new SortBuffer(this.find.reader, this.find.terms)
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
    const { input, terms } = this.find
    const { order, path, prefix } = source
    if (order === undefined || order.isMerged === true) return false
    // A transaction or a live query must read what its unsorted total reads, or it could conflict with more writes.
    if (!input.mayCount && (planScan(input).next().value !== source || secondInputOf(input, source) !== undefined))
      return false
    // A walk sorts each group of ties, and such a group can exceed the sort limits too. That cannot happen if the tied
    // rows are ordered only by their keys.
    const servesAll = this.termsServedBy(source).length === terms.length
    return order.isExact || (servesAll && prefix.length + order.columns.length === path.fields.length)
  }

  private termsServedBy({ conditions, order }: Source): ReadonlyArray<Term> {
    const { terms } = this.find
    return terms.filter(
      ({ on }) => order?.columns.includes(on as string) || fixedValueOf(conditions, terms, on) !== undefined
    )
  }

  /**
   * Walks the whole source for a total. Sort terms that the source's order does not serve are dropped: they cannot
   * change the order, and reading them could fail on values that cannot be sorted.
   */
  private walkAll(source: Source, selection: Selection): Pages<Listed> {
    const find = { ...this.find, terms: this.termsServedBy(source), selection, after: undefined }
    return new OrderedRows(find, unlimited).walk(source)
  }

  private async sourceOfLongTotal(): Promise<Source | undefined> {
    for (const source of this.find.input.sources) {
      if (!this.walksAnyLength(source)) continue
      if (!source.isSparse || (await this.find.reader.count({ source, limit: "absent" })) === 0) return source
    }
    return undefined
  }

  /** Starts over with a walk of `source`. `where` is not called again for the rows that it has already accepted. */
  private walkAgain(source: Source, accepted: ReadonlyArray<Position>): Pages<Listed> {
    const { selection } = this.find
    const { where: given } = selection
    const keys = new Set(given && accepted.map(({ key }) => mapKey(key)))
    const where = given && ((listed: Listed) => keys.has(mapKey(listed.key)) || given(listed))
    return this.walkAll(source, { ...selection, where })
  }

  /**
   * Yields each matching row once, in any order. After a switch to a better plan, the rows that the first plan has
   * yielded are left out, so that the program's callbacks get no row twice.
   */
  private async *eachRowOnce(): Pages<Listed> {
    const { input, reader } = this.find
    const choose = async (): Promise<Plan> => ({ source: await reader.run(planScan(input)), method: "sort" })
    // As for a page, begin with the narrowest source without waiting for estimates. Plan again if that source turns out
    // to be long, unless a page would walk it.
    const narrowest = input.mayCount ? narrowestOf(input.sources) : undefined
    const beginsAtOnce = narrowest !== undefined && narrowest.used.length > 0
    const source = beginsAtOnce ? narrowest : (await choose()).source
    const plansLate = beginsAtOnce && !walksWithoutCount(source)
    const [rows, first] = [new OrderedRows(this.find, unlimited), reader.finderOf(source)]
    rows.trial = this.trialOf(source, planScan)
    const yielded = new Set<string>()
    try {
      for await (const page of rows.unsorted(source, plansLate ? plannedIfLong(source, first, choose) : first)) {
        const mayChange = plansLate ? yielded.size + page.length <= fewRows : rows.trial?.hasEnded === false
        if (mayChange) for (const { key } of page) yielded.add(mapKey(key))
        yield page
      }
    } catch (error) {
      yield* this.resumeWithoutYielded(betterPlanIn(error), rows, yielded)
    }
  }

  /** The program has seen rows in no defined order, so the better plan reads from its start, and leaves them out. */
  private resumeWithoutYielded({ source }: Plan, rows: OrderedRows, yielded: ReadonlySet<string>): Pages<Listed> {
    return rows.unsorted(source, without(yielded, this.find.reader.finderOf(source)))
  }

  /** Computes a count from one source. */
  private async scan<Answer>(
    limit: number,
    compute: (rows: OrderedRows, source: Source) => Promise<Answer>
  ): Promise<Answer> {
    const source = await this.find.reader.run(planTotal(this.find.input))
    const rows = new OrderedRows(this.find, limit)
    rows.trial = this.trialOf(source, planTotal)
    // The program has seen no partial count, so the better plan counts from zero.
    const countAgain = (better: Plan) => compute(rows, better.source)
    try {
      return await compute(rows, source)
    } catch (error) {
      return countAgain(betterPlanIn(error))
    }
  }

  private trialOf(source: Source, choose: (input: PlanInput) => Planning<Source>): Trial | undefined {
    const replanning = replannerOf(this.find, { source, method: "sort" })
    if (replanning === undefined) return undefined
    this.find.reader.adopt(replanning)
    return replanning.replanner.trial(function* (input) {
      return { source: yield* choose(input), method: "sort" }
    })
  }
}
