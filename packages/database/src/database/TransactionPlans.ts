/** Changes the plans of a transaction's `find` calls after a conflict that another plan could avoid. */
import { KvError } from "@reefkv/client"
import type { StoreTransaction } from "@reefkv/client/facade"
import { terminalLine } from "@reefkv/wire"
import { PlanRotation, transactionPolicies } from "../calls/PlanRotation.ts"

export class TransactionPlans extends PlanRotation {
  /**
   * The latest attempt, if the transaction is serializable. Only a serializable transaction can conflict on what a
   * `find` has read.
   */
  private txn: StoreTransaction | undefined

  constructor() {
    super(transactionPolicies)
  }

  /**
   * Called at the start of each attempt. Switches the policy if the previous attempt conflicted on a key that a `find`
   * has read. A conflict on a written row keeps the policy, because a slower plan would only hold that row's lock for
   * longer.
   */
  onRun(txn: StoreTransaction): void {
    this.onRunEnd()
    const key = this.conflictingKey()
    if (this.choiceAt(key) !== undefined) this.advance(key)
    if (txn.isolation === "serializable") this.txn = txn
  }

  /**
   * If the transaction has failed because of conflicts on the reads of a `find`, adds the recommended index to its
   * error.
   */
  explained(error: unknown): unknown {
    if (!(error instanceof KvError) || error.code !== "contention") return error
    const advice = this.choiceAt(this.conflictingKey())?.advice
    if (advice === undefined) return error
    const { code, keyHex, reason } = error
    const message = `${error.message}. A find also conflicts with rows that meet only some of its conditions: ${terminalLine(advice)}`
    return new KvError({ reason, code, message, keyHex, cause: error })
  }

  private conflictingKey(): Uint8Array | undefined {
    return this.txn?.conflictingRead
  }
}
