/** Changes the plans of a transaction's `find` calls after a conflict that another plan could avoid. */
import { KvError } from "@reefkv/client"
import type { KvTransaction } from "@reefkv/client/facade"
import { conflictingRead } from "@reefkv/client/internal"
import { terminalLine } from "@reefkv/wire"
import { PlanRotation, transactionPolicies } from "../common/PlanRotation.ts"

export class TransactionPlans extends PlanRotation {
  /** The latest run, if the transaction is serializable. No other conflicts with what a `find` has read. */
  private txn: KvTransaction | undefined

  constructor() {
    super(transactionPolicies)
  }

  /** A conflict at a written row changes nothing: a slower plan would only hold that row's lock for longer. */
  onRun(txn: KvTransaction): void {
    this.onRunEnd()
    const key = this.conflictingKey()
    if (this.choiceAt(key) !== undefined) this.advance(key)
    if (txn.isolation === "serializable") this.txn = txn
  }

  /** Adds the missing index to the error of a transaction that such conflicts have ended. */
  explained(error: unknown): unknown {
    if (!(error instanceof KvError) || error.code !== "contention") return error
    const advice = this.choiceAt(this.conflictingKey())?.advice
    if (advice === undefined) return error
    const { code, keyHex, reason } = error
    const message = `${error.message}. A find also conflicts with rows that meet only some of its conditions: ${terminalLine(advice)}`
    return new KvError({ reason, code, message, keyHex, cause: error })
  }

  private conflictingKey(): Uint8Array | undefined {
    return this.txn && conflictingRead(this.txn)
  }
}
