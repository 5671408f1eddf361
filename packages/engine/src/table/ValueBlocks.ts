/** The values of a memtable, copied one after the other into large blocks. Later memtables use the blocks again. */
import { owned } from "../cache/latin1Key.ts"
import type { RowCursor } from "../RowCursor.ts"

const blockBytes = 256 * 1024
/**
 * The length of the longest value that is copied into a block. A longer value is kept as a separate array, because it
 * would leave much of a block unused, and each read would have to copy it.
 */
const copiedBytesMax = 8 * 1024

/** Up to this length, a loop copies faster than a call into the runtime. */
const loopBytesMax = 128

/**
 * A pool of unused blocks. Without reuse, discarded blocks would stay in memory until the next full garbage collection.
 */
export class BlockPool {
  private readonly free: Array<Uint8Array> = []
  private readonly bytesMax: number

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  take(): Uint8Array {
    return this.free.pop() ?? new Uint8Array(blockBytes)
  }
  give(block: Uint8Array): void {
    if (this.free.length * blockBytes < this.bytesMax) this.free.push(block)
  }
}

export class ValueBlocks {
  private readonly pool: BlockPool
  private readonly blocks: Array<Uint8Array> = []
  private long: Array<Uint8Array> = []
  /** The offset of the next value, counted across all blocks. */
  private end = 0

  constructor(pool: BlockPool) {
    this.pool = pool
  }

  /** Stores a value and returns its `place`. The other methods need the place together with the value's length. */
  add(value: Uint8Array): number {
    if (value.length > copiedBytesMax) return this.long.push(owned(value)) - 1
    const room = blockBytes - (this.end % blockBytes)
    const place = value.length <= room ? this.end : this.end + room
    if (place >= this.blocks.length * blockBytes) this.blocks.push(this.pool.take())
    this.blockAt(place).set(value, place % blockBytes)
    this.end = place + value.length
    return place
  }

  /** Returns a value. The result stays valid after `clear`. */
  read(place: number, length: number): Uint8Array {
    if (length > copiedBytesMax) return this.long[place]!
    const from = place % blockBytes
    const block = this.blockAt(place)
    if (length > loopBytesMax) return block.slice(from, from + length)
    const value = new Uint8Array(length)
    for (let i = 0; i < length; i++) value[i] = block[from + i]!
    return value
  }

  /** Returns a value without copying it. The result is valid only until `clear`. */
  view(place: number, length: number): Uint8Array {
    if (length > copiedBytesMax) return this.long[place]!
    const from = place % blockBytes
    return length === 0 ? new Uint8Array(0) : this.blockAt(place).subarray(from, from + length)
  }

  /** Points `row` at a value without copying it. As with `view`, the value is valid only until `clear`. */
  pointAt(place: number, length: number, row: RowCursor): void {
    if (length === 0 || length > copiedBytesMax) row.setValue(this.view(place, length))
    else {
      row.values = this.blockAt(place)
      row.valueStart = place % blockBytes
      row.valueEnd = row.valueStart + length
    }
  }

  /** Forgets all values, and returns the blocks to the pool. */
  clear(): void {
    for (const block of this.blocks.splice(0)) this.pool.give(block)
    this.long = []
    this.end = 0
  }

  private blockAt(place: number): Uint8Array {
    return this.blocks[Math.floor(place / blockBytes)]!
  }
}
