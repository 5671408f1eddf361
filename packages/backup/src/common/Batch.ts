/** The items of one write. It is bounded by bytes too, so that large values neither fill the memory nor outlast its timeout. */
import type { Item } from "@reefkv/wire"

export const batchItemsMax = 1_000
export const batchBytesMax = 4 * 1024 * 1024

export class Batch {
  private items: Array<Item> = []
  private bytes = 0

  /** False if the item must wait for the next batch. An empty batch has room for any item. */
  hasRoomFor(item: Item): boolean {
    const { length } = this.items
    return length === 0 || (length < batchItemsMax && this.bytes + bytesOf(item) <= batchBytesMax)
  }

  add(item: Item): void {
    this.items.push(item)
    this.bytes += bytesOf(item)
  }

  /** Empties the batch. */
  take(): ReadonlyArray<Item> {
    const { items } = this
    this.items = []
    this.bytes = 0
    return items
  }
}

const bytesOf = ({ key, value }: Item): number => key.length + (value?.length ?? 0)
