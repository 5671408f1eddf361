/** What a transaction will write, by key, until it commits. */

import { compareBytes, mapKey } from "@reefkv/wire"
import { own } from "../Bytes.ts"
import type { Entry } from "../options.ts"
import type { KeyItem, Range } from "../routing/keys.ts"

export interface Mutation extends KeyItem {
  /** `lock`: the key stays as it is, and no other transaction may change it meanwhile. */
  readonly op: "put" | "insert" | "delete" | "lock"
  /**
   * The key was locked when the transaction wrote it first. After a lock that came later, the key may have changed between the
   * start of the transaction and the lock, so the store must still compare its version.
   */
  readonly isLocked: boolean
}

export class WriteBuffer {
  private readonly items = new Map<string, Mutation>()
  /** Keys that are locked, with their values at that time; undefined for a key that does not exist. */
  private readonly locked = new Map<string, Known & { readonly key: Uint8Array }>()
  /** The ids of both maps in key order, from the first scan on. */
  private sorted: Array<string> | undefined

  set(op: "put" | "insert" | "delete", key: Uint8Array, value?: Uint8Array): void {
    const id = mapKey(key)
    this.keepSorted(id)
    const before = this.items.get(id)
    const isLocked = before?.isLocked ?? this.locked.has(id)
    const kept = op === "put" && before?.op === "insert" ? before.op : op
    this.items.set(id, value === undefined ? { key, op: kept, isLocked } : { key, op: kept, isLocked, value })
  }

  setLocked(key: Uint8Array, value: Uint8Array | undefined): void {
    const id = mapKey(key)
    this.keepSorted(id)
    this.locked.set(id, { key, value })
  }
  isLocked(key: Uint8Array): boolean {
    return this.locked.has(mapKey(key))
  }
  get lockedKeys(): ReadonlyArray<KeyItem> {
    return [...this.locked.values()].map(({ key }) => ({ key }))
  }

  /** What the transaction knows about the key without a read of the snapshot. */
  find(key: Uint8Array): Known | undefined {
    const id = mapKey(key)
    const written = this.items.get(id)
    return written === undefined ? this.locked.get(id) : { value: written.value }
  }

  /** An insert of a locked key that exists. Stores do not look for it: they check inserts only of keys that were not locked. */
  insertOfExisting(): KeyItem | undefined {
    for (const [id, item] of this.items) {
      if (item.op === "insert" && item.isLocked && this.locked.get(id)?.value !== undefined) return item
    }
    return undefined
  }

  /** All mutations in key order, with those keys that are only locked. */
  mutations(): ReadonlyArray<Mutation> {
    const all = [...this.items.values()]
    if (this.locked.size > 0) {
      for (const [id, { key }] of this.locked) if (!this.items.has(id)) all.push({ key, op: "lock", isLocked: true })
    }
    return all.length < 2 ? all : all.sort((a, b) => compareBytes(a.key, b.key))
  }

  /** `entries` are all that the snapshot has in `range`. Returns what the transaction sees there. */
  merge(entries: ReadonlyArray<Entry>, range: Range, { keysOnly, reverse }: MergeOptions): ReadonlyArray<Entry> {
    const known = this.idsIn(range).flatMap((id) => this.items.get(id) ?? this.locked.get(id) ?? [])
    if (known.length === 0) return entries
    const merged = new Map(entries.map((entry) => [mapKey(entry[0]), entry]))
    for (const { key, value } of known) {
      if (value === undefined) merged.delete(mapKey(key))
      else merged.set(mapKey(key), [own(key), keysOnly ? new Uint8Array() : own(value)])
    }
    const order = reverse ? -1 : 1
    return [...merged.values()].sort((a, b) => order * compareBytes(a[0], b[0]))
  }

  private idsIn({ end, start }: Range): ReadonlyArray<string> {
    this.sorted ??= [...new Set([...this.items.keys(), ...this.locked.keys()])].sort()
    const { sorted } = this
    return sorted.slice(placeOf(sorted, mapKey(start)), end.length === 0 ? undefined : placeOf(sorted, mapKey(end)))
  }

  private keepSorted(id: string): void {
    if (this.sorted === undefined) return
    const at = placeOf(this.sorted, id)
    if (this.sorted[at] !== id) this.sorted.splice(at, 0, id)
  }
}

/** The position of the first id that is not less than this one. Ids have the order of their keys. */
const placeOf = (sorted: ReadonlyArray<string>, id: string): number => {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((sorted[middle] as string) < id) low = middle + 1
    else high = middle
  }
  return low
}

interface Known {
  readonly value?: Uint8Array | undefined
}

export interface MergeOptions {
  readonly reverse: boolean
  readonly keysOnly: boolean
}
