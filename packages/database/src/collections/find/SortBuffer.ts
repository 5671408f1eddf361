/**
 * Sorts the rows of a total, that is, of an aggregate over all matching rows. Unlike `FirstRows`, this buffer drops no
 * row, so a total that exceeds the sort limits can continue unsorted.
 */

import { CollectionError } from "../../errors/errors.ts"
import type { Row } from "../../format/layout.ts"
import { pageBytesMax } from "../../store/PageSize.ts"
import { smallReadMax } from "../../store/read.ts"
import { readRows } from "../../store/storedRows.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import { ColumnReader } from "../ordering/columns.ts"
import { bytesOf, comparePositions, type Position } from "../ordering/FirstRows.ts"
import { Heap } from "../ordering/Heap.ts"
import { detached, keptBytesMax, keptMax } from "../ordering/order.ts"
import type { Term } from "../ordering/terms.ts"
import type { Listed, Pages } from "../queries/Query.ts"
import type { SourceReader } from "./SourceReader.ts"

/**
 * The most bytes of row values that are copied into the buffer. Further values are read again when they are yielded.
 */
const copiedBytesMax = 16 * 2 ** 20

interface Buffered extends Position {
  readonly row: Row | undefined
  readonly rowBytes: number
}

export class SortBuffer {
  /** The buffered rows, in the order in which they were added. */
  readonly rows: Array<Buffered> = []
  /**
   * True if a sort value cannot be ordered, for example because it is an object. The total must still return a result,
   * so it continues unsorted.
   */
  hasUnorderedValue = false
  private readonly reader: SourceReader
  private readonly sortValues: ColumnReader
  private readonly heap: Heap<Buffered>
  private positionBytes = 0
  private valueBytes = 0

  constructor(reader: SourceReader, terms: ReadonlyArray<Term>) {
    this.reader = reader
    this.sortValues = new ColumnReader(reader.shapes, reader.definition, terms, { asIndexed: true })
    this.heap = new Heap((a, b) => comparePositions(terms, a, b))
  }

  /**
   * True if a sort value cannot be ordered, or if the buffer exceeds the limits of a sort. The caller must then add no
   * more rows.
   */
  get isUnsortable(): boolean {
    return this.hasUnorderedValue || this.rows.length > keptMax || this.positionBytes > keptBytesMax
  }

  /** Adds a page of rows. Their bytes are copied, because a view would keep the whole page in memory. */
  async add(page: ReadonlyArray<Listed>): Promise<void> {
    for (const listed of page) {
      const { key, row } = listed
      let parts: Position["parts"] = []
      try {
        const reading = this.sortValues.read(listed)
        if (reading !== undefined) await reading
        parts = this.sortValues.parts(key).map(detached)
      } catch (error) {
        // Tolerate only a value that cannot be ordered. An error with a `cause` comes from the program's sort function,
        // and is rethrown.
        if (!(error instanceof CollectionError) || error.reason !== "invalid-value" || error.cause !== undefined)
          throw error
        this.hasUnorderedValue = true
      }
      this.valueBytes += row.encoded.length
      const buffered: Buffered = {
        key: new Uint8Array(key),
        parts,
        row: this.valueBytes > copiedBytesMax ? undefined : { ...row, encoded: new Uint8Array(row.encoded) },
        rowBytes: row.encoded.length
      }
      this.positionBytes += bytesOf(buffered)
      this.rows.push(buffered)
      if (!this.hasUnorderedValue) this.heap.push(buffered)
    }
  }

  /** Yields all rows, sorted if that is possible. May be called only once. */
  async *pages(): Pages<Listed> {
    const rows = this.isUnsortable ? this.rows : await this.heap.drain()
    const slices = new TimeSlices()
    for (let start = 0, end = 0; start < rows.length; start = end) {
      const endMax = Math.min(rows.length, start + smallReadMax)
      for (let bytes = 0; end < endMax && bytes < pageBytesMax; end++) bytes += rows[end]!.rowBytes
      await slices.before(end - start)
      yield await this.withValues(rows.slice(start, end))
    }
  }

  private async withValues(page: ReadonlyArray<Buffered>): Promise<ReadonlyArray<Listed>> {
    const { view } = this.reader
    const uncopied = page.filter(({ row }) => row === undefined).map(({ key }) => key)
    const stored = (await readRows(view, uncopied)).values()
    const found: Array<Listed> = []
    for (const { key, row: copy } of page) {
      const row = copy ?? stored.next().value
      if (row !== undefined) found.push({ key, row })
    }
    return found
  }
}
