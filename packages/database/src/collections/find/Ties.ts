/**
 * Buffers consecutive rows of a walk that are equal in the source's order, until they can be sorted by the remaining
 * sort terms.
 */
import { pageBytesMax } from "../../store/PageSize.ts"
import type { Listed } from "../queries/Query.ts"

/** The most tied rows that a walk sorts in memory. A larger group of ties is read by a separate search. */
const tiesMax = 64

export class Ties {
  areTooMany = false
  private rows: Array<Listed> = []
  private bytes = 0
  private readonly rowsMax: number

  constructor(rowsMax = tiesMax) {
    this.rowsMax = Math.min(rowsMax, tiesMax)
  }

  get first(): Listed | undefined {
    return this.rows[0]
  }

  add(listed: Listed): void {
    // The new row's size is added only after this check, so that a single large row does not cause a separate search.
    this.areTooMany = this.rows.push(listed) > this.rowsMax || this.bytes > pageBytesMax
    this.bytes += listed.row.encoded.length
  }

  /** Removes and returns all rows. */
  drain(): ReadonlyArray<Listed> {
    const { rows } = this
    this.rows = []
    this.bytes = 0
    this.areTooMany = false
    return rows
  }
}
