/**
 * Chooses the number of rows for each step of a bulk delete. A step is one transaction. Large steps cost less per row,
 * but other calls wait while a store applies one. So steps are large only on an embedded store, whose other calls can
 * be seen from here, and only while the program makes none. The size affects only speed, and never results.
 */
import type { StoreTransaction } from "@reefkv/client"
import { programCalls } from "../calls/programCalls.ts"

const largeRowsMax = 512
/** The keys at which a large step aims. A row can have many, with an index on an array. */
const largeKeysMax = 2_560
/** The steps that stay small after a call of the program, because its next call can arrive at any moment. */
const stepsAfterCall = 64

export class StepSize {
  /** The most rows of the next step. */
  rows: number
  private readonly smallRows: number
  private seenCalls = programCalls()
  private smallStepsLeft = 0
  private deletedRows = 0

  constructor(smallRows: number) {
    this.smallRows = smallRows
    this.rows = smallRows
  }

  /** Must be called at the end of each run of a step's transaction, with the number of rows that it has handled. */
  onStep(txn: StoreTransaction, rows: number): void {
    const { seenCalls, smallRows } = this
    this.seenCalls = programCalls()
    this.smallStepsLeft = this.seenCalls === seenCalls ? Math.max(0, this.smallStepsLeft - 1) : stepsAfterCall
    this.deletedRows += rows
    const isSmall = this.smallStepsLeft > 0 || this.deletedRows < smallRows || txn.isRemote
    const fitting = Math.floor((largeKeysMax * rows) / Math.max(1, txn.writtenKeyCount))
    this.rows = isSmall ? smallRows : Math.max(smallRows, Math.min(largeRowsMax, fitting))
  }

  /** Returns to small steps, because another process writes the same rows. */
  onConflict(): void {
    this.smallStepsLeft = stepsAfterCall
    this.rows = this.smallRows
  }
}
