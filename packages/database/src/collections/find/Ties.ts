/** The consecutive rows of a walk that are equal in the source's order, and that wait to be sorted by the other terms. */
import { pageBytesMax } from "../../common/PageSize.ts"
import type { Listed } from "../queries/Query.ts"

/** A walk sorts this many rows with equal values in memory. More of them get a search of their own. */
const tiesMax = 64

export class Ties {
  areTooMany = false
  private rows: Array<Listed> = []
  private bytes = 0

  get first(): Listed | undefined {
    return this.rows[0]
  }

  add(listed: Listed): void {
    const { 1: stored } = listed
    // The new row's size counts only from the next row on, so that one large row needs no search.
    this.areTooMany = this.rows.push(listed) > tiesMax || this.bytes > pageBytesMax
    this.bytes += stored.encoded.length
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
