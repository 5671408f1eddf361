/**
 * Keeps readers from starving a commit in two phases. A reader that meets a lock raises its minimum commit timestamp. If that happens
 * while the commit is on its way, the commit is refused and the client takes a new timestamp, which the next reader overtakes again.
 * So after repeated refusals the store stops raising that transaction's minimum, and readers wait for its commit.
 *
 * Forgetting a transaction is safe, as after a change of the leader: it then needs these refusals again.
 */

/** A single refusal is common, and readers should not wait because of it. */
const refusalsMax = 2
/** The oldest transactions are forgotten first. */
const transactionsMax = 4_096

export class RefusedCommits {
  private readonly refusals = new Map<bigint, number>()

  onRefused(startTs: bigint): void {
    this.refusals.set(startTs, (this.refusals.get(startTs) ?? 0) + 1)
    if (this.refusals.size <= transactionsMax) return
    const [oldest] = this.refusals.keys()
    this.refusals.delete(oldest as bigint)
  }

  mayPush(startTs: bigint): boolean {
    return (this.refusals.get(startTs) ?? 0) < refusalsMax
  }
}
