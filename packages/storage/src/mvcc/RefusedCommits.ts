/**
 * Keeps readers from starving a two-phase commit. A reader that meets a lock raises the lock's minimum commit
 * timestamp. If that happens while the commit request is in flight, the commit is refused and the client takes a new
 * timestamp, which the next reader overtakes again. So after repeated refusals the store stops raising that
 * transaction's minimum, and readers wait for its commit.
 *
 * It is safe to forget a transaction, as happens after a leader change. Its refusals are then counted from zero again.
 */
import type { kvrpcpb } from "@reefkv/wire"

/**
 * The number of refused commits after which readers must wait. A single refusal is common, and should not make them
 * wait.
 */
const refusalsMax = 2
/** The number of transactions that are remembered. The oldest are evicted first. */
const transactionsMax = 4_096

export class RefusedCommits {
  private readonly refusals = new Map<bigint, { readonly count: number; readonly minCommitTs: bigint }>()

  onRefused({ attemptedCommitTs, minCommitTs, startTs }: kvrpcpb.CommitTsExpired): void {
    const last = this.refusals.get(startTs)
    // Do not count a commit that is still below the minimum of the last refusal, such as a duplicate request. No new
    // reader has overtaken it.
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
