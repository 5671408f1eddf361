/**
 * Divides work on many rows into slices, and yields to the event loop between them. An embedded store answers reads
 * within the call, and a transaction buffers its writes, so such work would otherwise let no timer or socket of the
 * program run.
 */
import { yieldToEventLoop } from "@reefkv/client/internal"

/** The work of one slice. It is a count and not a time, so that a simulated run is deterministic. */
export const rowsPerYield = 2_048

export class TimeSlices {
  private rows: number

  /** `rows` is the work that was done in this slice already. */
  constructor(rows = 0) {
    this.rows = rows
  }

  /** Call it before the work on `rows` rows. If they do not fit into this slice, it returns a promise of the next one. */
  before(rows: number): Promise<void> | undefined {
    const isUsedUp = this.rows > 0 && this.rows + rows > rowsPerYield
    this.rows = isUsedUp ? rows : this.rows + rows
    return isUsedUp ? yieldToEventLoop() : undefined
  }
}
