/**
 * Decides what a store does about damage. damage.ts and mismatch.ts only classify errors and execute these actions.
 * docs/internals/damage.md shows the same table and explains each fault. docs/reference/damage.md explains each action.
 */
import type { HaltKind } from "../disk/damageRecord.ts"

export type Action = "check again" | "serve" | "keep running" | HaltKind | "stop the store"

export interface Situation {
  /** A voter is needed if its region could lose its quorum for good without it. A learner is always spare. */
  readonly role: "only voter" | "needed voter" | "spare"
  /** True if the store has the only voter of some region, so that no other store could serve that region. */
  readonly isStoreNeeded: boolean
}

/** `insteadOfStop` replaces "stop the store" if `isStoreNeeded` is true. */
type Row = readonly [onlyVoter: Action, neededVoter: Action, spare: Action, insteadOfStop?: Action]

const table = {
  "failed read": ["check again", "check again", "check again"],
  "unreadable page": ["keep running", "keep running", "halt until readable"],
  "unreadable page blocks Raft": ["halt until readable", "halt until readable", "halt until readable"],
  "unreadable records": ["keep running", "stop the store", "stop the store", "halt until readable"],
  "unreadable structure": ["keep running", "keep running", "keep running"],
  "corrupt value": ["serve", "halt unless needed", "halt unless needed"],
  "lost write in rows": ["keep running", "keep running", "halt unless needed"],
  "minority hash": ["keep running", "keep running", "halt"],
  "corrupt entry or record": ["serve", "halt", "halt"],
  "lost write in the log": ["keep running", "halt", "halt"],
  "Raft cannot continue": ["halt", "halt", "halt"],
  "lost write in records": ["keep running", "stop the store", "stop the store", "halt"],
  "corrupt file": ["serve", "stop the store", "stop the store", "halt"],
  "failed background work": ["serve", "stop the store", "stop the store"]
} as const satisfies Record<string, Row>

export type Fault = keyof typeof table
export const faults = Object.keys(table) as ReadonlyArray<Fault>

export const decide = (fault: Fault, { isStoreNeeded, role }: Situation): Action => {
  const [onlyVoter, neededVoter, spare, insteadOfStop]: Row = table[fault]
  const action = role === "only voter" ? onlyVoter : role === "needed voter" ? neededVoter : spare
  return action === "stop the store" && isStoreNeeded ? (insteadOfStop ?? action) : action
}
