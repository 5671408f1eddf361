/**
 * Varies the plans of `find` between the runs of one transaction or live query. Estimates show which source is small,
 * but not which one other writers leave alone. So a run that their writes have wasted is followed by another policy.
 */
import { packKey, tuplesWith } from "@reefkv/format"
import { keyInRange } from "@reefkv/wire"

/**
 * - `cheapest` leaves the first source for a cheaper one.
 * - `first` keeps a small first source, unless the cheaper one is a part of it, or the write was in it too.
 * - `patient` keeps even a large first source. It is slow, and so comes last.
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

/** A live query cannot fail for conflicts, and would pay for a slow policy at each change. */
export const livePolicies: ReadonlyArray<PlanPolicy> = ["cheapest", "first"]

export interface PlanChoice {
  /** Names the index that would serve the conditions of both sources. */
  advice?: string | undefined
}

export class PlanRotation {
  /** The stored key whose change has led to this policy, if it is known. */
  changedKey: Uint8Array | undefined
  /** Whether the policy `first` avoids that change for any `find` of this run. Undefined until one has checked. */
  avoidsChange: boolean | undefined
  private readonly policies: ReadonlyArray<PlanPolicy>
  private position = 0
  /** By the name of each collection in which a `find` has had more than one source. */
  private choices: Map<string, PlanChoice> | undefined

  constructor(policies: ReadonlyArray<PlanPolicy>) {
    this.policies = policies
  }

  get policy(): PlanPolicy {
    return this.policies[this.position] as PlanPolicy
  }

  /** A policy that was of no use is tried again after the next wasted run. */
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

  /** Undefined if no policy changes whether a run reads this stored key. */
  choiceAt(key: Uint8Array | undefined): PlanChoice | undefined {
    if (key === undefined) return undefined
    for (const [collection, choice] of this.choices ?? []) {
      const { end, start } = tuplesWith(packKey([collection]))
      if (keyInRange(key, start, end)) return choice
    }
    return undefined
  }
}
