/**
 * Decides whether a `find` in a transaction or a live query switches from its first plan to another plan. The decision
 * uses size estimates and the change that has invalidated the previous run (calls/RerunPlans.ts).
 */

import type { PlanChoice } from "../../calls/RerunPlans.ts"
import { isFoldedAt } from "../../format/indexPaths.ts"
import type { Term } from "../ordering/terms.ts"
import { rowTestOf } from "./conditions.ts"
import { adviceFor } from "./explain.ts"
import type { OpenFind } from "./OpenFind.ts"
import { afterReading, type Plan, type PlanInput, type Planning, secondInputOf } from "./plan.ts"
import type { Source } from "./Source.ts"
import type { Narrowing, SourceReader } from "./SourceReader.ts"
import { Trial } from "./Trial.ts"

export interface Replanning extends Narrowing {
  readonly replanner: Replanner
}

/**
 * Returns the replanner for the first plan, or undefined if that plan needs no trial. Pass the result to
 * `reader.adopt` before reading the first source.
 */
export const replannerOf = (find: OpenFind, first: Plan): Replanning | undefined => {
  const { input, reader } = find
  if (input.mayCount || first.source.residual.length === 0) return undefined
  // Do not switch if the transaction has locked rows that may be newer than their index entries. Another index could
  // lack such a row.
  const second = reader.mayHaveNewerRows ? undefined : secondInputOf(input, first.source)
  if (second === undefined) return undefined
  const { definition, plans } = reader
  const replanner = new Replanner(find, first, second, plans?.addChoice(definition.name))
  // If another source serves other fields, do not narrow the first source by the key prefix. A narrowed source could
  // have many concurrent writes, and yet reject too few rows to trigger a switch to a source with fewer writes.
  const served = fieldsServedBy(reader, first.source)
  const hasRival = second.sources.some(({ used }) => used.some((field) => !served.includes(field)))
  if (!hasRival || reader.keyPrefixOf(first.source).length === 0) return { replanner }
  // A run that follows an invalidation does narrow the first source, and so counts as one that has kept the first plan.
  if (plans?.invalidation !== undefined) return { replanner, hasKeptFirst: true }
  return { replanner, unnarrowed: first.source.path }
}

const fieldsServedBy = (reader: SourceReader, source: Source): ReadonlyArray<unknown> => [
  ...source.used,
  ...source.path.keyColumns.slice(0, reader.keyPrefixOf(source).length)
]

export class Replanner {
  /** The input of the second plan. */
  readonly input: PlanInput
  private readonly reader: SourceReader
  private readonly terms: ReadonlyArray<Term>
  private readonly first: Plan
  private readonly choice: PlanChoice | undefined
  /** A `find` can ask `allows` several times, but checks its first source only once. */
  private keepsFirst: Promise<boolean> | undefined

  constructor({ reader, terms }: OpenFind, first: Plan, input: PlanInput, choice: PlanChoice | undefined) {
    this.input = input
    this.reader = reader
    this.terms = terms
    this.first = first
    this.choice = choice
  }

  /**
   * Creates the trial of the first plan. Indexes are compared by their sizes without narrowing by the key prefix. After
   * narrowing, an often written index such as a status could seem more selective than a rarely written index such as a
   * customer. So narrowed sizes are used only to replace the first source by a subset of itself.
   */
  trial(plan: (input: PlanInput) => Planning<Plan>): Trial {
    const { first, input, reader } = this
    return new Trial(first.source, async (rowsRead) => {
      const planWith = (isNarrowed: boolean): Promise<Plan> =>
        reader.run(afterReading(first.source, rowsRead, plan(input)), isNarrowed)
      const cheapest = await planWith(false)
      if (cheapest.source !== first.source) return (await this.allows(cheapest)) ? cheapest : first
      if (!input.sources.some((source) => reader.keyPrefixOf(source).length > 0)) return first
      const narrowed = await planWith(true)
      return this.isPartOfFirst(narrowed) ? narrowed : first
    })
  }

  /** Whether this run may change to a cheaper plan. */
  async allows(plan: Plan): Promise<boolean> {
    const { choice, input, reader } = this
    if (this.isPartOfFirst(plan)) return true
    if (choice !== undefined) choice.advice ??= adviceFor(reader.definition, input.sources, this.terms).advice
    this.keepsFirst ??= this.shouldKeepFirst(plan)
    return !(await this.keepsFirst)
  }

  /** Whether the first plan is small enough to keep, and avoids the change that has invalidated the previous run. */
  private async shouldKeepFirst(cheaper: Plan): Promise<boolean> {
    const { first, reader } = this
    const { plans } = reader
    if (plans?.invalidation === undefined) return false
    const { firstRowsMax: limit, key } = plans.invalidation
    if (!this.readsBeyondPage(cheaper) && (await this.isInFirst(key))) return false
    if ((await reader.count({ source: first.source, limit })) >= limit) return false
    plans.hasKeptFirst = true
    return true
  }

  /** Whether the first source is known to have the row of this stored key. */
  private async isInFirst(key: Uint8Array): Promise<boolean> {
    const { first, reader } = this
    const row = await reader.peekRow(key)
    if (row === undefined) return false
    const served = fieldsServedBy(reader, first.source)
    const conditions = served.flatMap((field) => first.source.conditions.get(field as string) ?? [])
    return rowTestOf(reader.shapes, reader.definition, conditions, undefined)?.(row) ?? true
  }

  /** A walk stops when its page is full, whereas a sort also depends on the rows after the page. */
  private readsBeyondPage({ method }: Plan): boolean {
    return this.first.method === "walk" && method === "sort"
  }

  private isPartOfFirst(plan: Plan): boolean {
    const { source } = plan
    if (source.used.some((_, at) => isFoldedAt(source.path, at)) || this.readsBeyondPage(plan)) return false
    const served = fieldsServedBy(this.reader, source)
    return fieldsServedBy(this.reader, this.first.source).every((field) => served.includes(field))
  }
}
