/**
 * Chooses how many rows to read per page, so that a page is bounded in bytes as well as in rows. The number adapts from
 * page to page, because the size of a row is known only after the row has been read.
 */

/** A page ends with the row that reaches this size. */
export const pageBytesMax = 2 ** 20

const firstRows = 8
const growth = 4

export class PageSize {
  /** How many rows to ask for. */
  rows = firstRows
  private fitting = firstRows
  private readonly rowsMax: number

  constructor(rowsMax: number) {
    this.rowsMax = rowsMax
  }

  /**
   * How many rows to request for a read that usually needs only one page. Earlier short results lower `rows`, but if
   * the rows are small, this number stays high enough for a typical result.
   */
  get rowsOfFirstPage(): number {
    return Math.max(this.rows, Math.min(this.rowsMax, this.fitting, firstRows * growth))
  }

  /**
   * Returns the leading rows that fit into one page. Also adjusts the number of rows to request next, from the average
   * size of all given rows.
   */
  cut<Row>(rows: ReadonlyArray<Row>, bytesOf: (row: Row) => number): ReadonlyArray<Row> {
    let bytes = 0
    let count = 0
    for (const row of rows) {
      if (bytes < pageBytesMax) count += 1
      bytes += bytesOf(row)
    }
    // A small sample says little about the size of later rows, so the next request is also limited to a multiple of the
    // number of rows just read.
    this.fitting = bytes === 0 ? firstRows : Math.ceil((pageBytesMax * rows.length) / bytes)
    this.rows = Math.min(this.rowsMax, this.rows * growth, Math.max(firstRows, rows.length * growth), this.fitting)
    return rows.slice(0, count)
  }

  /** Reduces the page size after a transaction on a page of `rows` rows has had a conflict. */
  shrink(rows: number): void {
    this.rows = Math.max(1, Math.floor(rows / growth))
  }
}
