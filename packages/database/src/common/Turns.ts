/**
 * Divides work on many rows into turns of the event loop. An embedded store answers reads within the call, and a
 * transaction buffers its writes, so such work would otherwise let no timer or socket of the program run.
 */
import { nextTurn } from "@reefkv/client/internal"

/** The work of one turn. It is a count and not a time, so that a simulated run is deterministic. */
export const rowsPerTurn = 2_048

export class Turns {
  private rows: number

  /** `rows` is the work that was done in this turn already. */
  constructor(rows = 0) {
    this.rows = rows
  }

  /** Call it before the work on `rows` rows. If they do not fit into this turn, it returns a promise of the next one. */
  before(rows: number): Promise<void> | undefined {
    const isUsedUp = this.rows > 0 && this.rows + rows > rowsPerTurn
    this.rows = isUsedUp ? rows : this.rows + rows
    return isUsedUp ? nextTurn() : undefined
  }
}
