/**
 * Divides work on many rows into slices, and yields to the event loop between them. An embedded store answers reads
 * within the call, and a transaction buffers its writes, so such work would otherwise let no timer or socket of the
 * program run.
 */
import { yieldToEventLoop } from "@reefkv/client"

/**
 * The number of rows in one slice. A slice is measured in rows and not in time, so that a simulated run is
 * deterministic.
 */
export const rowsPerYield = 2_048

export class TimeSlices {
  private rows: number
  private readonly rowsMax: number

  /** `rows` is the number of rows that were already processed in the current slice. */
  constructor(rows = 0, rowsMax = rowsPerYield) {
    this.rows = rows
    this.rowsMax = rowsMax
  }

  /**
   * Must be called before `rows` rows are processed. If they do not fit into the current slice, returns a promise that
   * resolves when the next slice begins.
   */
  before(rows: number): Promise<void> | undefined {
    const isUsedUp = this.rows > 0 && this.rows + rows > this.rowsMax
    this.rows = isUsedUp ? rows : this.rows + rows
    return isUsedUp ? yieldToEventLoop() : undefined
  }
}
