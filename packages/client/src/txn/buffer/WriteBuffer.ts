/** Buffers the writes of a transaction, and the values of its locked keys, until it commits. */

import { EMPTY, type KeyCodec, mapKey } from "@reefkv/wire"
import { own } from "../../contract/Bytes.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { Entry } from "../../contract/options.ts"
import { BufferHistory, type Known } from "./BufferHistory.ts"
import type { Mutation } from "./Mutation.ts"
import { type BufferedMutation, MutationBlocks } from "./MutationBlocks.ts"
import { endId, nextId, RangeSet } from "./RangeSet.ts"
import { SortedIds } from "./SortedIds.ts"

/**
 * The numbers of written and locked keys in a buffer at some moment. They identify those keys, because a buffer only
 * grows.
 */
export interface BufferMark {
  readonly written: number
  readonly locked: number
}

/**
 * A frozen view of the buffer. A scan reads from one view, so that its later pages do not show writes made while
 * iterating.
 */
export interface BufferView {
  readonly mark: BufferMark
  find(key: Uint8Array): Known | undefined
  /** Returns true if the view may contain a written or locked key in the range. False positives are possible. */
  mayHave(range: Range): boolean
  /** Returns true if the view may contain a locked key in the range. False positives are possible. */
  mayHaveLocked(range: Range): boolean
  /**
   * Returns the part of the range that a scan must still read from the snapshot, or undefined if the view has replaced
   * all of the snapshot's keys there.
   */
  unread(range: Range, reverse: boolean): Range | undefined
  /**
   * Applies the view's writes to `entries`, and returns the first `limit` results. `entries` must be all entries of the
   * snapshot in `range`, except those that `unread` has skipped.
   */
  merge(entries: ReadonlyArray<Entry>, range: Range, options: MergeOptions): ReadonlyArray<Entry>
  /**
   * Closes the view, and must be called once after its last use. Until then the buffer keeps the old values of keys
   * that change.
   */
  release(): void
}

/** The most keys that `mayHaveKey` examines. With more keys, it returns true without searching. */
const searchedMax = 1_024

const mayHaveKey = (byId: ReadonlyMap<string, unknown>, range: Range): boolean => {
  if (byId.size === 0) return false
  if (byId.size > searchedMax) return true
  const [start, end] = [mapKey(range.start), endId(range)]
  for (const id of byId.keys()) if (id >= start && id < end) return true
  return false
}

type WriteOp = "put" | "insert" | "delete"
type IndexById = ReadonlyMap<string, number>
const indexById = (ids: Iterable<string>): IndexById => new Map(Array.from(ids, (id, index) => [id, index]))

export class WriteBuffer {
  private readonly items = new Map<string, BufferedMutation>()
  /**
   * The locked keys, with the value that each had when it was locked. The value is undefined if the key did not exist.
   */
  private readonly locked = new Map<string, Known>()
  /** The ids of the keys that were inserted and then deleted. No mutation makes a store check that they did not exist. */
  private deletedIds: Set<string> | undefined
  /** The first key that was inserted although the transaction had already written a value to it. */
  private duplicate: KeyItem | undefined
  /**
   * The sorted ids (`mapKey`) of the keys in `items` and `locked` that have a value. The first scan builds this index.
   */
  private present: SortedIds | undefined
  /**
   * The ranges in which scans have found that the buffer replaces every key of the snapshot. Later scans do not read
   * these ranges from the stores. Otherwise a loop that takes the first row and deletes it would reread all deleted
   * rows each time. A range stays valid, because the snapshot does not change and the buffer never drops a key. Each
   * range contains a buffered key, which bounds the number of ranges.
   */
  private replaced: RangeSet | undefined
  /** The oldest buffer version for whose views `replaced` is valid. */
  private replacedSince = 0
  /** The buffer's version, which each write or lock increments. */
  private version = 0
  private history: BufferHistory | undefined
  /**
   * The insertion order of each id in `items` and in `locked`. `had` builds these indexes, and the next change discards
   * them.
   */
  private indexes: { readonly written: IndexById; readonly locked: IndexById } | undefined
  /** The cached result of `mutations`. The next change discards it. */
  private ordered: ReadonlyArray<Mutation> | undefined
  private readonly codec: KeyCodec | undefined
  /** The storage for the keys and values of `items`. The first write creates it. */
  private blocks: MutationBlocks | undefined

  /** `codec` must be the codec with which the mutations will be sent. */
  constructor(codec?: KeyCodec) {
    this.codec = codec
  }

  /** Buffers a write. The key and the value are copied. */
  set(op: WriteOp, key: Uint8Array, value: Uint8Array = EMPTY): void {
    const id = mapKey(key)
    this.history?.keep(id, this.known(id), this.version)
    const before = this.items.get(id)
    this.blocks ??= new MutationBlocks(this.codec)
    const item =
      before?.replacedBy(this.opAfter(id, before, op), value) ?? this.blocks.add(op, this.locked.has(id), key, value)
    this.items.set(id, item)
    this.onChange(id)
  }

  /**
   * Combines a write with the earlier writes of its key. The stored key must be absent exactly if the first of them was
   * an insert. A later insert depends only on the write before it.
   */
  private opAfter(id: string, before: BufferedMutation, op: WriteOp): WriteOp {
    if (op === "insert" && before.op !== "delete") this.duplicate ??= { key: before.key }
    const beganWithInsert = before.op === "insert" || this.deletedIds?.delete(id) === true
    if (op !== "delete") return beganWithInsert ? "insert" : "put"
    if (beganWithInsert) this.deletedIds = (this.deletedIds ?? new Set<string>()).add(id)
    return op
  }

  setLocked(key: Uint8Array, value: Uint8Array | undefined): void {
    const id = mapKey(key)
    this.history?.keep(id, this.known(id), this.version)
    this.locked.set(id, { key, value })
    this.onChange(id)
  }
  isLocked(key: Uint8Array): boolean {
    return this.locked.has(mapKey(key))
  }
  /** Returns the value that the key had when it was locked, whatever the transaction has written to it. */
  findLocked(key: Uint8Array): Known | undefined {
    return this.locked.get(mapKey(key))
  }
  get lockedCount(): number {
    return this.locked.size
  }
  get lockedValues(): Iterable<Known> {
    return this.locked.values()
  }
  get lockedKeys(): ReadonlyArray<KeyItem> {
    return [...this.locked.values()].map(({ key }) => ({ key }))
  }

  /**
   * Returns true if another transaction's write of the key would make the commit fail: the key was written here without
   * a lock.
   */
  canConflict(key: Uint8Array): boolean {
    return this.canConflictAt(mapKey(key))
  }
  canConflictAt(id: string): boolean {
    return this.items.get(id)?.isLocked === false
  }

  mark(): BufferMark {
    return { written: this.items.size, locked: this.locked.size }
  }
  /**
   * Returns true if the key had been written or locked when the mark was taken. This relies on a Map keeping its
   * insertion order.
   */
  had(id: string, { locked, written }: BufferMark): boolean {
    if (locked === 0 && written === 0) return false
    this.indexes ??= { written: indexById(this.items.keys()), locked: indexById(this.locked.keys()) }
    return (this.indexes.written.get(id) ?? written) < written || (this.indexes.locked.get(id) ?? locked) < locked
  }

  /** Returns the key's buffered write or locked value, or undefined if the key must be read from the snapshot. */
  find(key: Uint8Array): Known | undefined {
    return this.version === 0 ? undefined : this.known(mapKey(key))
  }

  /** True if there may be an insert that the mutations do not show, because its key was written more than once. */
  get hasHiddenInserts(): boolean {
    return this.duplicate !== undefined || this.deletedIds !== undefined
  }

  /**
   * Finds an insert of a key that the transaction had written, or that existed when it was locked. The client must check
   * this, because stores only check the inserts of keys that were not locked.
   */
  insertOfExisting(): KeyItem | undefined {
    if (this.duplicate !== undefined || this.locked.size === 0) return this.duplicate
    for (const [id, item] of this.items) {
      const isInserted = item.op === "insert" || this.deletedIds?.has(id) === true
      if (isInserted && item.isLocked && this.locked.get(id)?.value !== undefined) return item
    }
    return undefined
  }

  /** Returns all mutations in key order. A key that was locked but not written appears as a `lock` mutation. */
  mutations(): ReadonlyArray<Mutation> {
    // Strings compare much faster than arrays of bytes.
    this.ordered ??= this.ids()
      .sort()
      .map((id) => this.mutationOf(id))
    return this.ordered
  }

  private mutationOf(id: string): Mutation {
    const item = this.items.get(id)
    if (item === undefined) return { key: (this.locked.get(id) as Known).key, op: "lock", isLocked: true }
    if (this.deletedIds?.has(id) !== true || item.isLocked) return item
    const { key, op, isLocked, size } = item
    return { key, op, isLocked, size, requestKey: (prefixBytes) => item.requestKey(prefixBytes), mustBeAbsent: true }
  }

  view(): BufferView {
    const { version } = this
    this.history ??= new BufferHistory()
    const { history } = this
    history.views++
    history.newestView = version
    return {
      mark: this.mark(),
      find: (key) => (version === 0 ? undefined : this.knownAt(mapKey(key), version)),
      mayHave: (range) => this.mayHave(range),
      mayHaveLocked: (range) => mayHaveKey(this.locked, range),
      unread: (range, reverse) =>
        this.replaced === undefined || version < this.replacedSince ? range : this.replaced.skip(range, reverse),
      merge: (entries, range, options) => this.merge(entries, range, options, version),
      release: () => {
        if (--history.views === 0) this.history = undefined
      }
    }
  }

  private mayHave(range: Range): boolean {
    return mayHaveKey(this.items, range) || mayHaveKey(this.locked, range)
  }

  private merge(
    entries: ReadonlyArray<Entry>,
    range: Range,
    options: MergeOptions,
    version: number
  ): ReadonlyArray<Entry> {
    const { keysOnly, limit, reverse } = options
    if (version === 0) return entries.slice(0, limit)
    const ownIds = this.presentAt(range, options, version)
    const kept = this.notReplaced(reverse ? entries.toReversed() : entries, range, version)
    if (reverse) kept.reverse()
    const merged: Array<Entry> = []
    for (let [i, j] = [0, 0]; merged.length < limit;) {
      const [id, stored] = [ownIds[i], kept[j]]
      if (id !== undefined && (stored === undefined || id < stored.id !== reverse)) {
        const { key, value } = this.knownAt(id, version) as Known
        merged.push([own(key), keysOnly ? new Uint8Array() : own(value as Uint8Array)])
        i++
      } else if (stored !== undefined) {
        merged.push(stored.entry)
        j++
      } else break
    }
    return merged
  }

  /**
   * Returns the first ids in the range that had a value at `version`. It returns at least `limit` ids if that many
   * exist.
   */
  private presentAt(range: Range, { limit, reverse }: MergeOptions, version: number): ReadonlyArray<string> {
    this.present ??= new SortedIds(this.ids().filter((id) => this.known(id)?.value !== undefined))
    const [start, end] = [mapKey(range.start), endId(range)]
    const { history, present } = this
    if (history === undefined || version === this.version) return present.between(start, end, limit, reverse)
    const isUnchanged = (id: string) => history.at(id, version) === undefined
    const hadValue = (id: string) => history.at(id, version)?.known?.value !== undefined
    const ids = present
      .between(start, end, limit, reverse, isUnchanged)
      .concat(history.overwritten.between(start, end, limit, reverse, hadValue))
      .sort()
    return reverse ? ids.reverse() : ids
  }

  /** Returns the entries whose keys are not in the buffer. Records the ranges of the dropped entries in `replaced`. */
  private notReplaced(ascending: ReadonlyArray<Entry>, range: Range, version: number) {
    const kept: Array<{ readonly id: string; readonly entry: Entry }> = []
    let hasReplaced = false
    const endGap = (end: string): void => {
      if (!hasReplaced) return
      hasReplaced = false
      const last = kept.at(-1)
      this.replacedSince = Math.max(this.replacedSince, version)
      this.replaced ??= new RangeSet()
      this.replaced.add(last === undefined ? mapKey(range.start) : nextId(last.id), end)
    }
    for (const entry of ascending) {
      const id = mapKey(entry[0])
      if (this.knownAt(id, version) !== undefined) hasReplaced = true
      else {
        endGap(id)
        kept.push({ id, entry })
      }
    }
    endGap(endId(range))
    return kept
  }

  private known(id: string): Known | undefined {
    return this.items.get(id) ?? this.locked.get(id)
  }

  private knownAt(id: string, version: number): Known | undefined {
    const replaced = this.history?.at(id, version)
    return replaced === undefined ? this.known(id) : replaced.known
  }

  /** The `mapKey` of each key that is written or locked, in no particular order. */
  ids(): Array<string> {
    const ids = [...this.items.keys()]
    for (const id of this.locked.keys()) if (!this.items.has(id)) ids.push(id)
    return ids
  }

  private onChange(id: string): void {
    this.version++
    this.ordered = undefined
    this.indexes = undefined
    if (this.present === undefined) return
    if (this.known(id)?.value === undefined) this.present.delete(id)
    else this.present.add(id)
  }
}

export interface MergeOptions {
  readonly reverse: boolean
  readonly keysOnly: boolean
  readonly limit: number
}
