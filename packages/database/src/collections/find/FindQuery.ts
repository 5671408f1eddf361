/** The query of a `find`: its sources, its cursors, and the finder that reads its rows in one view. */

import { meterOf } from "../../calls/CallMeter.ts"
import { join, sharedRowsOf } from "../../format/layout.ts"
import type { Explanation } from "../contract/find.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Scope } from "../keys/cursors.ts"
import type { Selection } from "../lists/selectRows.ts"
import { type Cursors, sortedCursors } from "../lists/sortedQuery.ts"
import type { Position } from "../ordering/FirstRows.ts"
import type { Term } from "../ordering/terms.ts"
import type { CountReader } from "../queries/countKeys.ts"
import type { Keyed, RowFinder, RowQuery } from "../queries/Query.ts"
import { queryByKeys } from "../queries/queryByKeys.ts"
import type { ReadAccess } from "../rows/ReadAccess.ts"
import type { Conditions } from "./conditions.ts"
import { adviceFor } from "./explain.ts"
import { explainPlanModule } from "./explainPlanOnDemand.ts"
import { emptyFinder, PlannedFinder } from "./PlannedFinder.ts"
import { positionOf } from "./Positions.ts"
import type { PlanInput } from "./plan.ts"
import { type Source, sourcesOf } from "./Source.ts"
import { SourceReader } from "./SourceReader.ts"

/** The validated arguments of a `find`, without the cursor. */
export interface FindArguments {
  readonly conditions: Conditions
  /** Undefined if the program has passed no `sort`. */
  readonly terms: ReadonlyArray<Term> | undefined
  readonly selection: Selection
}

const cursorsOf = (definition: AnyCollection, terms: ReadonlyArray<Term> | undefined, cursor: unknown): Cursors => {
  const { after, scope } = queryByKeys(definition, {}, terms === undefined ? cursor : undefined)
  if (terms !== undefined) return sortedCursors(definition, scope, terms, cursor)
  const rows = sharedRowsOf(definition.name)
  return {
    scope,
    after,
    sortKeyOf: ({ key }) => key.subarray(rows.length),
    positionOf: (packed) => ({ parts: [], key: join(rows, packed) })
  }
}

export class FindQuery implements RowQuery {
  readonly after: Uint8Array | undefined
  readonly selection: Selection
  readonly hasSort: boolean
  readonly access: ReadAccess
  readonly definition: AnyCollection
  readonly conditions: Conditions
  readonly terms: ReadonlyArray<Term>
  /** The sources of the primary key and of all declared indexes, whether or not the indexes are filled. */
  readonly declared: ReadonlyArray<Source>
  private knownCursors: Cursors | undefined

  constructor(access: ReadAccess, definition: AnyCollection, given: FindArguments, cursor?: unknown) {
    this.access = access
    this.definition = definition
    this.selection = given.selection
    this.hasSort = given.terms !== undefined
    this.conditions = given.conditions
    this.terms = given.terms ?? []
    this.declared = sourcesOf(definition, this.conditions, this.terms)
    this.after = cursor === undefined ? undefined : this.cursors(cursor).after
  }

  /** Returns a query for the first rows that meet the conditions. It has no cursor, no `where` and no `offset`. */
  first(limit: number, conditions = this.conditions, terms = this.hasSort ? this.terms : undefined): FindQuery {
    const selection = { offset: 0, limit, where: undefined }
    return new FindQuery(this.access, this.definition, { conditions, terms, selection })
  }

  /** The position of the cursor. */
  get position(): Position | undefined {
    return this.after && this.cursors().positionOf(this.after)
  }

  get scope(): Scope {
    return this.cursors().scope
  }

  sortKeyOf(keyed: Keyed): Uint8Array {
    return this.cursors().sortKeyOf({ key: keyed.key, sortValues: positionOf(this.terms, keyed).parts })
  }

  async open(view: CountReader, after: Uint8Array | undefined, hasTotal = false): Promise<RowFinder> {
    const { access, declared, definition, selection, terms } = this
    if (declared.length === 0) return emptyFinder
    const meter = meterOf(view)
    if (meter !== undefined) meter.advice ??= adviceFor(definition, declared, terms).advice
    const plans = access.kind === "direct" ? undefined : access.plans
    const reader = new SourceReader(access.shapes, definition, view, plans)
    const input = this.inputOf(view, await reader.usable(declared), hasTotal)
    return new PlannedFinder({ reader, input, terms, selection, after: after && this.cursors().positionOf(after) })
  }

  async explain(view: CountReader, hasTotal: boolean): Promise<Explanation> {
    const { access, declared, definition, selection, terms } = this
    await access.shapes.check(definition)
    const reader = new SourceReader(access.shapes, definition, view)
    const input = this.inputOf(view, await reader.usable(declared), hasTotal)
    const { explainPlan } = explainPlanModule.loaded ?? (await explainPlanModule.load())
    const plan = await reader.run(explainPlan(input, selection.offset + selection.limit + 1))
    return { ...plan, ...adviceFor(definition, declared, terms) }
  }

  /**
   * Returns the cursor functions of this query. They are created on demand, because many lists neither receive nor
   * return a cursor.
   */
  private cursors(cursor?: unknown): Cursors {
    this.knownCursors ??= cursorsOf(this.definition, this.hasSort ? this.terms : undefined, cursor)
    return this.knownCursors
  }

  private inputOf(view: CountReader, sources: ReadonlyArray<Source>, hasTotal: boolean): PlanInput {
    // A list's `update` reads in a transaction of its own, of which `access` knows nothing.
    const isTransaction = this.access.kind === "transaction" || view.isolation !== undefined
    const mayCount = !isTransaction && view.live === undefined
    return { sources, hasTotal, hasWhere: this.selection.where !== undefined, mayCount }
  }
}
