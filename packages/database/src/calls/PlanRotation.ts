/**
 * Varies the query plans of `find` between the runs of one transaction or live query. Estimates show which source of
 * rows is small, but not which source is free of concurrent writes. So after a concurrent write has invalidated a run,
 * the next run uses another policy.
 */
import { packKey, tuplesWith } from "@reefkv/format"
import { keyInRange } from "@reefkv/wire"

/**
 * Decides whether a `find` switches from its first source of rows to a cheaper source.
 * - `cheapest` switches to the cheaper source.
 * - `first` keeps a small first source. It still switches if the cheaper source is a part of the first source, or if
 *   the conflicting write was in the first source too.
 * - `patient` keeps the first source even if it is large. This policy is slow, so it is tried last.
 */
export type PlanPolicy = "cheapest" | "first" | "patient"

export const transactionPolicies: ReadonlyArray<PlanPolicy> = [
  "cheapest",
  "first",
  "cheapest",
  "first",
  "cheapest",
  "first",
  "cheapest",
  "patient"
]

/**
 * The policies of a live query. `patient` is left out, because a live query cannot fail with a conflict, and would pay
 * for the slow policy at each change.
 */
export const livePolicies: ReadonlyArray<PlanPolicy> = ["cheapest", "first"]

/** What a run on the cheapest plan costs, in rows: the trial of the first plan, the estimates, and the second plan. */
const cheapRunRows = 512
/** Enough for one run on the largest source that the policy `first` keeps. */
const creditMax = 10_000

export interface PlanChoice {
  /** Names the index that would serve the conditions of both sources. */
  advice?: string | undefined
}

export class PlanRotation {
  /** The stored key whose change has led to this policy, if it is known. */
  changedKey: Uint8Array | undefined
  /**
   * Whether the policy `first` avoids reading `changedKey` in any `find` of this run. Undefined until a `find` has
   * checked.
   */
  avoidsChange: boolean | undefined
  private readonly policies: ReadonlyArray<PlanPolicy>
  private position = 0
  /**
   * The rows that the policy `first` may read beyond the cost of cheap runs. A live query earns them with wasted runs,
   * so a large source never costs it more than those runs did. A transaction has no such limit.
   */
  private credit: number
  /** Whether a `find` has kept its first source in this run. */
  private hasPaid = false
  /** The collections in which a `find` could choose between several sources, by name. */
  private choices: Map<string, PlanChoice> | undefined

  constructor(policies: ReadonlyArray<PlanPolicy>, credit = Number.POSITIVE_INFINITY) {
    this.policies = policies
    this.credit = credit
  }

  /** The policy `first` can pay for a source with fewer rows. */
  get affordableRows(): number {
    return this.credit + cheapRunRows
  }

  pay(rows: number): void {
    this.credit = Math.max(0, this.credit - Math.max(0, rows - cheapRunRows))
    this.hasPaid = true
  }

  /** A live query's run has repeated the last result. `isAvoidable`: another plan might not have read the change. */
  onWastedRun(isAvoidable: boolean): void {
    if (isAvoidable) this.credit = Math.min(this.credit + cheapRunRows, creditMax)
    this.hasPaid = false
  }

  /** A live query that has not paid for `first` leaves that policy, or each run would count the large source again. */
  onNewResult(): void {
    if (!this.hasPaid) this.position = 0
    this.hasPaid = false
  }

  get policy(): PlanPolicy {
    return this.policies[this.position] as PlanPolicy
  }

  /**
   * Ends a run. If the policy `first` did not avoid the changed key, steps back, so that the next `advance` selects
   * `first` again.
   */
  onRunEnd(): void {
    if (this.avoidsChange === false && this.policy === "first") this.position -= 1
    this.avoidsChange = undefined
  }

  advance(changedKey: Uint8Array | undefined): void {
    this.changedKey = changedKey
    this.position = (this.position + 1) % this.policies.length
  }

  /** Records that the policy can change what a run reads in this collection. */
  addChoice(collection: string): PlanChoice {
    this.choices ??= new Map()
    const choice = this.choices.get(collection) ?? {}
    this.choices.set(collection, choice)
    return choice
  }

  /**
   * Returns the choice for the collection that contains this stored key. Returns undefined if the policy has no effect
   * on whether a run reads the key.
   */
  choiceAt(key: Uint8Array | undefined): PlanChoice | undefined {
    if (key === undefined) return undefined
    for (const [collection, choice] of this.choices ?? []) {
      const { end, start } = tuplesWith(packKey([collection]))
      if (keyInRange(key, start, end)) return choice
    }
    return undefined
  }
}
