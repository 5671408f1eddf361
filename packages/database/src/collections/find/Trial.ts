/**
 * Monitors the first plan of a `find` in a transaction or a live query. That plan is chosen without estimates, because
 * estimates would cost more than most plans do. Once the plan has rejected more than `fewRows` rows, Replanner.ts
 * plans the query again.
 *
 * The reads of both plans stay in the read set of the transaction or live query. Only the estimates are not recorded
 * there, which is safe because no result depends on them.
 */
import { mapKey } from "@reefkv/wire"
import type { Selection } from "../lists/selectRows.ts"
import { keptMax } from "../ordering/order.ts"
import { type Listed, type Pages, type RowFinder, withRows } from "../queries/Query.ts"
import { fewRows, type Plan } from "./plan.ts"
import type { Source } from "./Source.ts"

/**
 * Interrupts the walk, sort or total of the first plan between two pages. How the better plan resumes depends on what
 * the program has already seen:
 *
 * | interrupted                 | the program has seen | rule                   | in               |
 * | --------------------------- | -------------------- | ---------------------- | ---------------- |
 * | a page under a trial        | rows in order        | `resumeAfterLastRow`   | PlannedFinder.ts |
 * | a sort before any estimates | nothing              | `restartPage`          | PlannedFinder.ts |
 * | the rows of a total         | rows in any order    | `resumeWithoutYielded` | PlannedTotals.ts |
 * | a count                     | nothing              | `countAgain`           | PlannedTotals.ts |
 */
class BetterPlanFound extends Error {
  readonly plan: Plan

  constructor(plan: Plan) {
    super("find has a better plan")
    this.plan = plan
  }
}

/** Returns the plan of a BetterPlanFound, and rethrows any other error. */
export const betterPlanIn = (error: unknown): Plan => {
  if (error instanceof BetterPlanFound) return error.plan
  throw error
}

/**
 * Wraps a finder so that `choose` plans the query only once the source has yielded more than `fewRows` rows. Throws
 * BetterPlanFound if that plan uses another source. Used for queries that may use estimates from the start.
 */
export const plannedIfLong = (source: Source, finder: RowFinder, choose: () => Promise<Plan>): RowFinder =>
  withRows(finder, async function* (limit) {
    let count = 0
    for await (const page of finder.rows(limit)) {
      if (count <= fewRows && count + page.length > fewRows) {
        const plan = await choose()
        if (plan.source !== source) throw new BetterPlanFound(plan)
      }
      count += page.length
      yield page
    }
  })

export class Trial {
  hasEnded = false
  private readonly source: Source
  private readonly planAgain: (rowsRead: number) => Promise<Plan>
  private rowsRead = 0
  private rejected = 0
  /** The results of `where` during the trial, by key. */
  private readonly results = new Map<string, boolean | Promise<boolean>>()

  constructor(source: Source, planAgain: (rowsRead: number) => Promise<Plan>) {
    this.source = source
    this.planAgain = planAgain
  }

  /** Wraps a row filter so that the trial counts the tested and the rejected rows. */
  counting(test: NonNullable<Selection["where"]>): Selection["where"] {
    const count = (matches: boolean): boolean => {
      // End the trial after `keptMax` rows, to bound the number of keys that are remembered for the next plan.
      if (++this.rowsRead === keptMax) this.end()
      if (!matches) this.rejected += 1
      return matches
    }
    return (listed) => {
      const matches = test(listed)
      return matches instanceof Promise ? matches.then(count) : count(matches)
    }
  }

  /**
   * Wraps `where` with a cache, so that the next plan does not call it again for a row that the first plan has tested.
   */
  remembering(where: NonNullable<Selection["where"]>): Selection["where"] {
    return (listed) => {
      const key = mapKey(listed.key)
      const result = this.results.get(key) ?? where(listed)
      if (!this.hasEnded) this.results.set(key, result)
      return result
    }
  }

  /** Wraps a finder so that `review` runs between two pages once it is due. */
  watching(finder: RowFinder): RowFinder {
    return withRows(finder, (limit) => this.reviewed(finder.rows(limit)))
  }

  get isDue(): boolean {
    return !this.hasEnded && this.rejected > fewRows
  }

  /** Ends the trial. Throws BetterPlanFound if another source is cheaper. */
  async review(): Promise<void> {
    this.end()
    const plan = await this.planAgain(this.rowsRead)
    if (plan.source !== this.source) throw new BetterPlanFound(plan)
  }

  end(): void {
    this.hasEnded = true
  }

  private async *reviewed(pages: Pages<Listed>): Pages<Listed> {
    for await (const page of pages) {
      yield page
      if (this.isDue) await this.review()
    }
  }
}
