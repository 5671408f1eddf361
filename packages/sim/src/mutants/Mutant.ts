/**
 * One change of the source: a text inside a declaration, and its replacement.
 *
 * Three races in collections need too rare an order of events for a mutant. `database/test/collections/shapes/shapeRaces.test.ts` causes
 * them directly.
 *
 * The simulator cannot see the loss of the following checks, because another guard prevents the harm. Keep that in mind
 * when you change such a guard.
 *
 * - A compare-and-swap proposes in the term of its read. The other guard: at most one pass of the loop lies between
 *   both steps, and an election takes longer.
 * - A split writes its batch before it creates the new region. A leader or candidate counts only its durable entry or
 *   vote. The other guard: the loop handles no message in between.
 * - A follower's commit index stays within the appended entries. A failed snapshot or a rejected append resets the
 *   progress exactly. The other guard: a probe finds the position where the logs begin to differ.
 * - Only a follower with a complete log gets the leadership. A pre-vote raises no term. The other guard: voters reject
 *   a shorter log, and a peer with a leader ignores pre-votes.
 * - Only one conf change is pending. A request has the region's current epoch. The other guard: apply checks the epoch
 *   and the range again.
 * - A message for a peer's successor destroys the old peer. The other guard: the old peer asks the scheduler later.
 * - An operator never removes the leader, and retries its steps. The other guard: the store rejects such a step, and
 *   the scheduler replaces an operator that times out.
 * - The scheduler waits for heartbeats before it plans. The other guard: it changes only regions that have sent one.
 * - A protected rollback record stays. The other guard: the newer rollback record also refuses the late prewrite.
 * - GC takes latches. The other guard: GC deletes only versions that no command changes.
 * - A repeated prewrite is answered as committed. The other guard: our client asks for the transaction's status.
 */
export interface Patch {
  /** Name of a top-level function or const, or `Class.member`, in any file of any package. */
  readonly in: string
  /** Occurs exactly once in that declaration; white space and comments are ignored. */
  readonly from: string
  /** The replacement. Without it the text is removed. */
  readonly to?: string
}

/** A planted bug. */
export interface Mutant extends Patch {
  readonly name: string
  /** The wrong behaviour. */
  readonly what: string
  /** The workload that finds it soonest. */
  readonly workload: string
  /** Further changes, which remove guards that would make the bug harmless. */
  readonly also?: ReadonlyArray<Patch>
}

export type MutantsByName = Readonly<Record<string, Omit<Mutant, "name">>>
