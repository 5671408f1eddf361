/**
 * A Map and a Set for long-lived objects that add and delete entries with each request.
 *
 * When V8 resizes the hash table of a Map or Set, the old table keeps its entries and points to the new table, so that
 * open iterators can follow. Once one table is in the old generation, it keeps all later tables and their entries alive
 * until the next full garbage collection. Every finished request is then promoted to the old generation, and the heap
 * grows by hundreds of megabytes. These classes break the chain of tables by periodically copying their entries into a
 * new collection.
 */

/**
 * The entries are copied after at least this many deletions, and at least twice as many deletions as there are entries.
 * A deletion therefore costs amortized O(1).
 */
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
  /** Returns the keys as a new array, in insertion order. */
  keys(): Array<K> {
    return [...this.map.keys()]
  }
  /**
   * Returns the values as a new array, in insertion order. An iterator would miss changes made after the entries move
   * to a new Map.
   */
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
  /** Returns the first item for which `matches` is true. `matches` must not change the set. */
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
  /**
   * Returns the items as a new array, in insertion order. An iterator would miss changes made after the items move to a
   * new Set.
   */
  values(): Array<T> {
    return [...this.set]
  }
}
