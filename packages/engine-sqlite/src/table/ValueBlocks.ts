/** The values of a table in memory, copied one after the other into large blocks. The next table uses the blocks again. */
import { owned } from "@reefkv/engine/cache"

const blockBytes = 256 * 1024
/** A longer value stays an array of its own: it would leave much of a block unused, and each read would copy it. */
const copiedBytesMax = 8 * 1024

export class ValueBlocks {
  private readonly blocks: Array<Uint8Array> = []
  private long: Array<Uint8Array> = []
  /** The place of the next value, counted over all blocks. */
  private end = 0

  /** Returns the place of the value, which the other methods need together with its length. */
  add(value: Uint8Array): number {
    if (value.length > copiedBytesMax) return this.long.push(owned(value)) - 1
    const room = blockBytes - (this.end % blockBytes)
    const place = value.length <= room ? this.end : this.end + room
    if (place >= this.blocks.length * blockBytes) this.blocks.push(new Uint8Array(blockBytes))
    this.blockAt(place).set(value, place % blockBytes)
    this.end = place + value.length
    return place
  }

  /** The result stays valid after `clear`. */
  read(place: number, length: number): Uint8Array {
    if (length > copiedBytesMax) return this.long[place]!
    const from = place % blockBytes
    return this.blockAt(place).slice(from, from + length)
  }

  /** Forgets all values, and keeps the blocks that they have used. */
  clear(): void {
    this.blocks.length = Math.ceil(this.end / blockBytes)
    this.long = []
    this.end = 0
  }

  private blockAt(place: number): Uint8Array {
    return this.blocks[Math.floor(place / blockBytes)]!
  }
}
