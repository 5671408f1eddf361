/** What a transaction will write, by key, until it commits. */

import { EMPTY, type KeyCodec, mapKey } from "@reefkv/wire"
import { own } from "../contract/Bytes.ts"
import type { KeyItem, Range } from "../contract/keys.ts"
import type { Entry } from "../contract/options.ts"
import { BufferHistory, type Known } from "./BufferHistory.ts"
import type { Mutation } from "./Mutation.ts"
import { type BufferedMutation, MutationBlocks } from "./MutationBlocks.ts"
import { endId, nextId, RangeSet } from "./RangeSet.ts"
import { SortedIds } from "./SortedIds.ts"

/** How many keys a buffer had at some moment. */
export interface BufferMark {
  readonly written: number
  readonly locked: number
}

/** The buffer as it was at some moment. A scan reads one view, so that no page shows what its loop has written. */
export interface BufferView {
  readonly mark: BufferMark
  find(key: Uint8Array): Known | undefined
  /** False only if the view has no key of the range. */
  mayHave(range: Range): boolean
  /** False only if the view has no locked key of the range. */
  mayHaveLocked(range: Range): boolean
  /** The part of the range that a scan must read from the snapshot next; undefined if the view has all of it. */
  unread(range: Range, reverse: boolean): Range | undefined
  /**
   * `entries` are all that the snapshot has in `range`, apart from what `unread` has left out. Returns the first `limit`
   * entries that the view has there.
   */
  merge(entries: ReadonlyArray<Entry>, range: Range, options: MergeOptions): ReadonlyArray<Entry>
  /** Call it once, after the last use. Until then the buffer keeps the values that it replaces. */
  release(): void
}

/** `mayHaveKey` looks at each key, unless there are more. */
const searchedMax = 1_024

const mayHaveKey = (byId: ReadonlyMap<string, unknown>, range: Range): boolean => {
  if (byId.size === 0) return false
  if (byId.size > searchedMax) return true
  const [start, end] = [mapKey(range.start), endId(range)]
  for (const id of byId.keys()) if (id >= start && id < end) return true
  return false
}

type IndexById = ReadonlyMap<string, number>
const indexById = (ids: Iterable<string>): IndexById => new Map(Array.from(ids, (id, index) => [id, index]))

export class WriteBuffer {
  private readonly items = new Map<string, BufferedMutation>()
  /** Keys that are locked, with their values at that time; undefined for a key that does not exist. */
  private readonly locked = new Map<string, Known>()
  /** The ids of both maps that have a value, from the first scan on. Ids have the order of their keys. */
  private present: SortedIds | undefined
  /**
   * Ranges in which the buffer has every key of the snapshot, as scans have found. Later scans do not read them from the stores.
   * Otherwise a loop that takes the first row and deletes it would read all deleted rows each time. A range stays valid, because
   * the snapshot does not change and the buffer never forgets a key. Each range has a key of the buffer, which bounds their number.
   */
  private replaced: RangeSet | undefined
  /** `replaced` holds only for views of this version or a later one. */
  private replacedSince = 0
  /** Counts the changes. */
  private version = 0
  private history: BufferHistory | undefined
  /** The index of each id in `items` and in `locked`, from the first call of `had` until the next change. */
  private indexes: { readonly written: IndexById; readonly locked: IndexById } | undefined
  /** The result of `mutations`, until the next change. */
  private ordered: ReadonlyArray<Mutation> | undefined
  private readonly codec: KeyCodec | undefined
  /** The bytes of `items`, from the first write on. */
  private blocks: MutationBlocks | undefined

  /** `codec` is the one with which the mutations will be sent. */
  constructor(codec?: KeyCodec) {
    this.codec = codec
  }

  /** Copies the key and the value. */
  set(op: "put" | "insert" | "delete", key: Uint8Array, value: Uint8Array = EMPTY): void {
    const id = mapKey(key)
    this.history?.keep(id, this.known(id), this.version)
    const before = this.items.get(id)
    const kept = op === "put" && before?.op === "insert" ? before.op : op
    this.blocks ??= new MutationBlocks(this.codec)
    this.items.set(id, before?.replacedBy(kept, value) ?? this.blocks.add(op, this.locked.has(id), key, value))
    this.onChange(id)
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
  get lockedValues(): Iterable<Known> {
    return this.locked.values()
  }
  get lockedKeys(): ReadonlyArray<KeyItem> {
    return [...this.locked.values()].map(({ key }) => ({ key }))
  }

  /** True if the commit fails after another transaction has written the key. */
  canConflict(key: Uint8Array): boolean {
    return this.canConflictAt(mapKey(key))
  }
  canConflictAt(id: string): boolean {
    return this.items.get(id)?.isLocked === false
  }

  mark(): BufferMark {
    return { written: this.items.size, locked: this.locked.size }
  }
  /** True if the key was written or locked when the mark was taken. A map keeps its keys in the order of their arrival. */
  had(id: string, { locked, written }: BufferMark): boolean {
    if (locked === 0 && written === 0) return false
    this.indexes ??= { written: indexById(this.items.keys()), locked: indexById(this.locked.keys()) }
    return (this.indexes.written.get(id) ?? written) < written || (this.indexes.locked.get(id) ?? locked) < locked
  }

  /** What the transaction knows about the key without a read of the snapshot. */
  find(key: Uint8Array): Known | undefined {
    return this.version === 0 ? undefined : this.known(mapKey(key))
  }

  /** An insert of a locked key that exists. Stores do not look for it: they check inserts only of keys that were not locked. */
  insertOfExisting(): KeyItem | undefined {
    if (this.locked.size === 0) return undefined
    for (const [id, item] of this.items) {
      if (item.op === "insert" && item.isLocked && this.locked.get(id)?.value !== undefined) return item
    }
    return undefined
  }

  /** All mutations in key order, with those keys that are only locked. */
  mutations(): ReadonlyArray<Mutation> {
    // Strings compare much faster than arrays of bytes.
    this.ordered ??= this.ids()
      .sort()
      .map((id) => this.items.get(id) ?? { key: (this.locked.get(id) as Known).key, op: "lock", isLocked: true })
    return this.ordered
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
    for (let [i, j] = [0, 0]; merged.length < limit; ) {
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

  /** The first ids of the range that had a value at this version, at least `limit` if there are so many. */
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

  /** The entries whose keys are not in the buffer. Remembers the ranges of the others. */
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
