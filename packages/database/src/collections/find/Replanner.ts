/** Decides whether a transaction or a live query leaves its first plan, by the estimates and the policy of its run. */
import type { PlanChoice, PlanPolicy } from "../../common/PlanRotation.ts"
import type { Term } from "../reports/terms.ts"
import { adviceFor } from "./explain.ts"
import { afterReading, fewRows, type Plan, type PlanInput, type Planning } from "./plan.ts"
import type { Source } from "./Source.ts"
import type { SourceReader } from "./SourceReader.ts"
import { Trial } from "./Trial.ts"

/** The policy `first` keeps a source with fewer rows. */
const keptRowsMax = 10_000
/** The policy `patient` keeps a source until it has rejected this many rows. */
const patientRowsMax = 65_536

export class Replanner {
  /** The input of the second plan. */
  readonly input: PlanInput
  /** The number of rows that the first plan may reject before any estimate. */
  readonly rejectedMax: number
  private readonly reader: SourceReader
  private readonly terms: ReadonlyArray<Term>
  private readonly first: Plan
  private readonly policy: PlanPolicy | undefined
  private readonly choice: PlanChoice | undefined

  constructor(reader: SourceReader, terms: ReadonlyArray<Term>, first: Plan, input: PlanInput) {
    const { definition, plans } = reader
    this.input = input
    this.reader = reader
    this.terms = terms
    this.first = first
    this.policy = plans?.policy
    this.choice = plans?.addChoice(definition.name)
    this.rejectedMax = this.policy === "patient" ? patientRowsMax : fewRows
  }

  /**
   * Indexes are compared by their entries for all key prefixes. Narrowed, a busy index such as a status could seem more
   * selective than a quiet one such as a customer. So narrowed sizes may only replace the first source by a part of it.
   */
  trial(plan: (input: PlanInput) => Planning<Plan>): Trial {
    const { first, input, reader } = this
    return new Trial(first.source, this.rejectedMax, async (rowsRead) => {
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
    const { choice, first, input, reader } = this
    if (this.isPartOfFirst(plan)) return true
    if (choice !== undefined) choice.advice ??= adviceFor(reader.definition, input.sources, this.terms).advice
    return this.policy !== "first" || (await reader.count({ source: first.source, limit: keptRowsMax })) >= keptRowsMax
  }

  private isPartOfFirst({ method, source }: Plan): boolean {
    // A walk stops when its page is full, whereas a sort also depends on the rows after the page.
    if (source.path.ignoreCase || (this.first.method === "walk" && method === "sort")) return false
    const served = this.fieldsServedBy(source)
    return this.fieldsServedBy(this.first.source).every((field) => served.includes(field))
  }

  private fieldsServedBy(source: Source): ReadonlyArray<unknown> {
    return [...source.used, ...source.path.keyColumns.slice(0, this.reader.keyPrefixOf(source).length)]
  }
}
