/**
 * One change of the source: a text inside a declaration, and its replacement.
 *
 * Three races in collections have no mutant, because the simulator would hit their order of events too rarely.
 * `database/test/collections/shapes/shapeRaces.test.ts` triggers them directly.
 *
 * The simulator would not notice if one of the following checks were removed, because a second guard prevents the harm.
 * Keep that in mind when you change such a guard. Each item names one or more checks, and then the second guard.
 *
 * - A compare-and-swap is proposed in the same term as its read. Second guard: at most one iteration of the store's
 *   loop lies between the two steps, and an election takes longer.
 * - A split writes its batch before it creates the new region. A leader or candidate counts its own entry or vote only
 *   once that is durable. Second guard: the loop handles no message in between.
 * - A follower's commit index stays within the appended entries. A failed snapshot or a rejected append resets the
 *   follower's progress to the exact position. Second guard: a probe finds the position where the logs begin to differ.
 * - Leadership is transferred only to a follower with a complete log. A pre-vote raises no term. Second guard: voters
 *   reject a shorter log, and a peer with a leader ignores pre-votes.
 * - Only one conf change is pending at a time. A request has the region's current epoch. Second guard: the epoch and
 *   the range are checked again when the entry is applied.
 * - A message for a peer's successor destroys the old peer. Second guard: the old peer later asks the scheduler whether
 *   it is still a member.
 * - An operator never removes the leader, and retries its steps. Second guard: the store rejects the removal of the
 *   leader, and the scheduler replaces an operator that times out.
 * - The scheduler waits for heartbeats before it plans. Second guard: it changes only regions that have sent a
 *   heartbeat.
 * - A protected rollback record is never deleted by a newer rollback. Second guard: the newer rollback record also
 *   refuses the late prewrite.
 * - GC takes latches. Second guard: GC deletes only versions that no command changes.
 * - A repeated prewrite of a committed transaction is answered as committed. Second guard: ReefKV's client asks for the
 *   transaction's status.
 */
export interface Patch {
  /**
   * The declaration to patch: the name of a top-level function or const, or `Class.member`, in any file of any package.
   */
  readonly in: string
  /** The text to replace. It must occur exactly once in the declaration, ignoring white space and comments. */
  readonly from: string
  /** The replacement. Without it the text is removed. */
  readonly to?: string
}

/** A planted bug. */
export interface Mutant extends Patch {
  readonly name: string
  /** The wrong behaviour. */
  readonly what: string
  /** The workload that finds the bug soonest. */
  readonly workload: string
  /** Further changes, which remove guards that would make the bug harmless. */
  readonly also?: ReadonlyArray<Patch>
}

export type MutantsByName = Readonly<Record<string, Omit<Mutant, "name">>>
