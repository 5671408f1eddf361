/**
 * Keeps readers from starving a commit in two phases. A reader that meets a lock raises its minimum commit timestamp. If that happens
 * while the commit is on its way, the commit is refused and the client takes a new timestamp, which the next reader overtakes again.
 * So after repeated refusals the store stops raising that transaction's minimum, and readers wait for its commit.
 *
 * Forgetting a transaction is safe, as after a change of the leader: it then needs these refusals again.
 */
import type { kvrpcpb } from "@reefkv/wire"

/** A single refusal is common, and readers should not wait because of it. */
const refusalsMax = 2
/** The oldest transactions are forgotten first. */
const transactionsMax = 4_096

export class RefusedCommits {
  private readonly refusals = new Map<bigint, { readonly count: number; readonly minCommitTs: bigint }>()

  onRefused({ attemptedCommitTs, minCommitTs, startTs }: kvrpcpb.CommitTsExpired): void {
    const last = this.refusals.get(startTs)
    // No reader has overtaken a commit that is still below the minimum of the last refusal, such as a duplicate request.
    if (last !== undefined && attemptedCommitTs < last.minCommitTs) return
    this.refusals.set(startTs, { count: (last?.count ?? 0) + 1, minCommitTs })
    if (this.refusals.size <= transactionsMax) return
    const [oldest] = this.refusals.keys()
    this.refusals.delete(oldest as bigint)
  }

  mayPush(startTs: bigint): boolean {
    return (this.refusals.get(startTs)?.count ?? 0) < refusalsMax
  }
}
