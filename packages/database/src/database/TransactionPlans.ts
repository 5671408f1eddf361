/** Tells the `find` calls of a transaction about its conflicts, and names the index that would end them. */

import { KvError, type StoreTransaction } from "@reefkv/client"
import { terminalLine } from "@reefkv/wire"
import { RerunPlans } from "../calls/RerunPlans.ts"

/** Each conflict lets the first plan be this many rows larger, up to `firstRowsMax`. */
const rowsPerConflict = 10_000
const firstRowsMax = 65_536

export class TransactionPlans extends RerunPlans {
  /**
   * The latest attempt, if the transaction is serializable. Only a serializable transaction can conflict on what a
   * `find` has read.
   */
  private txn: StoreTransaction | undefined
  private conflicts = 0

  /**
   * Called at the start of each attempt. Plans change only after every second conflict, because the ranges that an
   * attempt has reserved help only if it reads what the attempt before it has read.
   */
  onRun(txn: StoreTransaction): void {
    const key = this.conflictingKey()
    if (key !== undefined && this.choiceAt(key) !== undefined && ++this.conflicts % 2 === 1)
      this.prepare({ key, firstRowsMax: Math.min(this.conflicts * rowsPerConflict, firstRowsMax) })
    if (txn.isolation === "serializable") this.txn = txn
  }

  /**
   * If the transaction has failed because of conflicts on the reads of a `find`, adds the recommended index to its
   * error.
   */
  explained(error: unknown): unknown {
    if (!(error instanceof KvError) || error.code !== "contention") return error
    const key = this.conflictingKey()
    const advice = key && this.choiceAt(key)?.advice
    if (advice === undefined) return error
    const { code, keyHex, reason } = error
    const message = `${error.message}. A find also conflicts with rows that meet only some of its conditions: ${terminalLine(advice)}`
    return new KvError({ reason, code, message, keyHex, cause: error })
  }

  private conflictingKey(): Uint8Array | undefined {
    return this.txn?.conflictingRead
  }
}
