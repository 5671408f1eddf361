/** A memtable, with the place of its batches in the journal. */
import { MemTable, type Writes } from "@reefkv/engine"

export class NumberedMemTable extends MemTable {
  /** Number of the first batch; the batches of a memtable are numbered without gaps. */
  readonly firstBatch: number
  /** Selects the memtable's journal file. Successive memtables alternate between the two files. */
  readonly isOdd: boolean

  constructor(firstBatch: number, isOdd: boolean, writes?: Writes) {
    super(writes)
    this.firstBatch = firstBatch
    this.isOdd = isOdd
  }

  get lastBatch(): number {
    return this.firstBatch + this.batches - 1
  }
}
