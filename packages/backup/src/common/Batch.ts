/**
 * Collects the items of one write. A batch is limited in bytes as well as in items, so that large values neither fill
 * the memory nor make the write time out.
 */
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

  /** Returns the items, and empties the batch. */
  take(): ReadonlyArray<Item> {
    const { items } = this
    this.items = []
    this.bytes = 0
    return items
  }
}

const bytesOf = ({ key, value }: Item): number => key.length + (value?.length ?? 0)
