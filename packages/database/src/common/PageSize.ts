/** Bounds work on many rows by their bytes as well as by their number. The sizes of rows are known only after they were read. */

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

  /** For a read that mostly needs one page. Short results before it do not make it ask for only a few small rows. */
  get rowsOfFirstPage(): number {
    return Math.max(this.rows, Math.min(this.rowsMax, this.fitting, firstRows * growth))
  }

  /** Returns the first of the rows that make one page, and chooses the next number by the sizes of all. */
  cut<Row>(rows: ReadonlyArray<Row>, bytesOf: (row: Row) => number): ReadonlyArray<Row> {
    let bytes = 0
    let count = 0
    for (const row of rows) {
      if (bytes < pageBytesMax) count += 1
      bytes += bytesOf(row)
    }
    // Few rows say little about the next ones, so the number grows only with what was seen.
    this.fitting = bytes === 0 ? firstRows : Math.ceil((pageBytesMax * rows.length) / bytes)
    this.rows = Math.min(this.rowsMax, this.rows * growth, Math.max(firstRows, rows.length * growth), this.fitting)
    return rows.slice(0, count)
  }

  /** After a page of this many rows has had a conflict. */
  shrink(rows: number): void {
    this.rows = Math.max(1, Math.floor(rows / growth))
  }
}
