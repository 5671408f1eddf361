/** The wait-for graph of transactions. A cycle in it is a deadlock. */
import { type deadlock, fingerprint64, kvrpcpb } from "@reefkv/wire"

export type WaitForEntry = deadlock.WaitForEntry

export class WaitGraph {
  /** The edges of the graph, indexed by the start timestamp of the waiting transaction. */
  private readonly waits = new Map<bigint, Set<WaitForEntry>>()

  /** Adds an edge. `remove` must later be called with the same object. */
  add(wait: WaitForEntry): void {
    const ofTxn = this.waits.get(wait.txn)
    if (ofTxn === undefined) this.waits.set(wait.txn, new Set([wait]))
    else ofTxn.add(wait)
  }

  remove(wait: WaitForEntry): void {
    const ofTxn = this.waits.get(wait.txn)
    ofTxn?.delete(wait)
    if (ofTxn?.size === 0) this.waits.delete(wait.txn)
  }

  /** Returns the deadlock if `wait` completes a cycle. `wait` itself need not be in the graph. */
  deadlockOf(wait: WaitForEntry): kvrpcpb.Deadlock | undefined {
    if (this.waits.size === 0) return undefined
    const seen = new Set([wait.waitForTxn])
    let chains: Array<ReadonlyArray<WaitForEntry>> = [[]]
    while (chains.length > 0) {
      const longer: typeof chains = []
      for (const chain of chains) {
        for (const next of this.waits.get((chain.at(-1) ?? wait).waitForTxn) ?? []) {
          if (next.waitForTxn === wait.txn) return describe(wait, [...chain, next], next)
          if (seen.has(next.waitForTxn)) continue
          seen.add(next.waitForTxn)
          longer.push([...chain, next])
        }
      }
      chains = longer
    }
    return undefined
  }
}

/**
 * Builds the deadlock error for a cycle. `last` is the final edge of `chain`, and points to the transaction that waits
 * in `wait`.
 */
const describe = (wait: WaitForEntry, chain: ReadonlyArray<WaitForEntry>, last: WaitForEntry): kvrpcpb.Deadlock =>
  kvrpcpb.Deadlock.create({
    lockTs: wait.waitForTxn,
    lockKey: wait.key,
    // The client compares this hash with its own keys. If it locked that key in the current statement, it retries the
    // statement.
    deadlockKeyHash: fingerprint64(last.key),
    deadlockKey: last.key,
    waitChain: [...chain, wait]
  })
