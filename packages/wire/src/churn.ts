/**
 * A Map and a Set for long-lived owners whose entries are added and deleted with each request.
 *
 * When V8 resizes the table of a Map or Set, the old table keeps its entries and points to the new table, for the sake
 * of open iterators. Once one table is in the old generation, it keeps all later tables and their entries alive until
 * the next full collection. So every finished request is copied into the old generation, and the heap grows by hundreds
 * of megabytes. These classes break that chain: they move their entries into a new collection at intervals.
 */

/** The entries move after this many deletions, or after twice as many as there are entries, so a deletion costs O(1). */
export const deletionsMin = 256

const isDue = (deletions: number, size: number): boolean => deletions >= deletionsMin && deletions >= 2 * size

export class ChurnMap<K, V> {
  private map = new Map<K, V>()
  private deletions = 0

  get size(): number {
    return this.map.size
  }
  get(key: K): V | undefined {
    return this.map.get(key)
  }
  set(key: K, value: V): void {
    this.map.set(key, value)
  }
  delete(key: K): boolean {
    if (!this.map.delete(key)) return false
    if (isDue(++this.deletions, this.map.size)) {
      this.map = new Map(this.map)
      this.deletions = 0
    }
    return true
  }
  /** Returns a copy, like `values`. */
  keys(): Array<K> {
    return [...this.map.keys()]
  }
  /** Returns a copy in the order of insertion. An iterator would miss the changes after a move. */
  values(): Array<V> {
    return [...this.map.values()]
  }
}

export class ChurnSet<T> {
  private set = new Set<T>()
  private deletions = 0

  get size(): number {
    return this.set.size
  }
  has(item: T): boolean {
    return this.set.has(item)
  }
  /** `matches` must not change the set. */
  find(matches: (item: T) => boolean): T | undefined {
    for (const item of this.set) if (matches(item)) return item
    return undefined
  }
  add(item: T): void {
    this.set.add(item)
  }
  delete(item: T): boolean {
    if (!this.set.delete(item)) return false
    if (isDue(++this.deletions, this.set.size)) {
      this.set = new Set(this.set)
      this.deletions = 0
    }
    return true
  }
  /** Returns a copy in the order of insertion. An iterator would miss the changes after a move. */
  values(): Array<T> {
    return [...this.set]
  }
}
