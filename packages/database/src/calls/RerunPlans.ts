/**
 * What the `find` calls of a transaction or a live query know about the previous run.
 *
 * A `find` leaves its first plan for a cheaper one once the first has rejected many rows. But others may keep writing
 * rows that only the cheaper plan reads. A live query would then rerun for each such write, and a transaction on TiKV,
 * which reserves no ranges, would never commit. So if a row outside the first plan has invalidated a run, the next run
 * keeps the first plan (collections/find/Replanner.ts).
 */

import { keyInRange } from "@reefkv/wire"
import { packKey } from "../format/key.ts"
import { tuplesWith } from "../format/layout.ts"

export interface Invalidation {
  /** The stored key whose change has invalidated the previous run. */
  readonly key: Uint8Array
  /** The first plan is kept only if its source has fewer rows than this. */
  readonly firstRowsMax: number
}

export interface PlanChoice {
  /** Names the index that would serve the conditions of both plans. */
  advice?: string | undefined
}

export class RerunPlans {
  invalidation: Invalidation | undefined
  /** Whether `invalidation` has changed the plan of a `find`. */
  hasKeptFirst = false
  /** The collections in which a `find` could choose between several plans, by name. */
  private choices: Map<string, PlanChoice> | undefined

  /** Sets the invalidation for the next run. If keeping the first plan has not helped, that run plans as usual. */
  prepare(invalidation: Invalidation | undefined): void {
    this.invalidation = this.hasKeptFirst ? undefined : invalidation
    this.hasKeptFirst = false
  }

  addChoice(collection: string): PlanChoice {
    this.choices ??= new Map()
    const choice = this.choices.get(collection) ?? {}
    this.choices.set(collection, choice)
    return choice
  }

  /** Returns the choice for the collection of this stored key. Undefined if no other plan could have avoided the key. */
  choiceAt(key: Uint8Array): PlanChoice | undefined {
    for (const [collection, choice] of this.choices ?? []) {
      const { end, start } = tuplesWith(packKey([collection]))
      if (keyInRange(key, start, end)) return choice
    }
    return undefined
  }
}
