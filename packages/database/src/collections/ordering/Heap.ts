/** A binary heap with the greatest item on top. Unlike `Array.sort`, it can let the event loop run while it sorts. */
import { TimeSlices } from "../../time/TimeSlices.ts"

/** The cost of a `pop` in a time slice: popping from a large heap takes as long as processing this many rows. */
const rowsPerPop = 4

export class Heap<Item> {
  private readonly items: Array<Item> = []
  private readonly compare: (a: Item, b: Item) => number

  constructor(compare: (a: Item, b: Item) => number) {
    this.compare = compare
  }

  get size(): number {
    return this.items.length
  }

  get top(): Item | undefined {
    return this.items[0]
  }

  push(item: Item): void {
    this.siftUp(this.items.length, item)
  }

  pop(): Item | undefined {
    const last = this.items.pop()
    return last === undefined || this.items.length === 0 ? last : this.replaceTop(last)
  }

  /** Replaces the top with `item`, and returns the old top. The heap must not be empty. */
  replaceTop(item: Item): Item {
    const { items } = this
    const top = items[0] as Item
    let at = 0
    // Move the hole down to a leaf, and then sift the item up. Most items belong near a leaf, so this saves half of the
    // comparisons.
    for (let child = 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && this.compare(items[child + 1] as Item, items[child] as Item) > 0) child += 1
      items[at] = items[child] as Item
      at = child
    }
    this.siftUp(at, item)
    return top
  }

  /** Removes all items but the `skipped` smallest ones, and returns them in ascending order. */
  async drain(skipped = 0): Promise<Array<Item>> {
    const slices = new TimeSlices()
    const sorted: Array<Item> = []
    while (this.size > skipped) {
      const yielding = slices.before(rowsPerPop)
      if (yielding !== undefined) await yielding
      sorted.push(this.pop() as Item)
    }
    return sorted.reverse()
  }

  private siftUp(start: number, item: Item): void {
    const { items } = this
    let at = start
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (this.compare(item, items[parent] as Item) <= 0) break
      items[at] = items[parent] as Item
      at = parent
    }
    items[at] = item
  }
}
