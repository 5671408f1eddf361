/**
 * The rows that a database or a transaction has returned, and that their schema would change in a second run. A spread leaves no
 * trace in a plain object, so only this memory tells `{ ...row }` from fresh input.
 */
import type { Origin } from "../schemas/origins.ts"
import type { Fields } from "../schemas/withDefaults.ts"

/** It has no schema: a program can build one for each call, and the memory must not keep all of them alive. */
export interface StoredRead {
  /** The stored key, as `mapKey` gives it. */
  readonly id: string
  /** The stored value in the same form. Its bytes would keep the whole page that they were read with alive. */
  readonly content: string
  readonly version: number
}

export interface ReadRow extends StoredRead, Origin {}

/** Each of the two generations ends at this size. */
const generationBytesMax = 4 * 2 ** 20
/** An estimate of the objects around the bytes of a row. */
const entryBytes = 400
/** How many different values of one key are remembered. */
const versionsMax = 32
/** The size of the filter of forgotten keys, a power of two. It is allocated when the first generation is forgotten. */
const filterBits = 2 ** 25

/** FNV-1a. */
const bitOf = (id: string): number => {
  let hash = 0x811c9dc5
  for (let i = 0; i < id.length; i++) hash = Math.imul(hash ^ id.charCodeAt(i), 0x01000193)
  return (hash ^ (hash >>> 15)) & (filterBits - 1)
}

const none: ReadonlyArray<StoredRead> = []

export class ReadRows {
  private young = new Map<string, ReadonlyArray<StoredRead>>()
  private old = new Map<string, ReadonlyArray<StoredRead>>()
  private bytes = 0
  private forgotten: Uint8Array | undefined

  add(row: StoredRead): void {
    const before = this.versionsOf(row.id)
    const others = before.length === 0 ? none : before.filter(({ content }) => content !== row.content)
    const versions = others.length === 0 ? [row] : [row, ...others.slice(0, versionsMax - 1)]
    for (const { content } of this.young.get(row.id) ?? none) this.bytes -= entryBytes + row.id.length + content.length
    for (const { content } of versions) this.bytes += entryBytes + row.id.length + content.length
    this.young.set(row.id, versions)
    if (this.bytes < generationBytesMax) return
    for (const id of this.old.keys()) {
      this.forgotten ??= new Uint8Array(filterBits / 8)
      const bit = bitOf(id)
      this.forgotten[bit >>> 3] = (this.forgotten[bit >>> 3] ?? 0) | (1 << (bit & 7))
    }
    this.old = this.young
    this.young = new Map()
    this.bytes = 0
  }

  /** The last one that was read comes first. */
  versionsOf(id: string): ReadonlyArray<StoredRead> {
    return this.young.get(id) ?? this.old.get(id) ?? none
  }

  /** True for each key that was read and forgotten, and by chance for others. */
  mayHaveForgotten(id: string): boolean {
    if (this.forgotten === undefined) return false
    const bit = bitOf(id)
    return ((this.forgotten[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0
  }
}

interface Entry {
  readonly row: ReadRow
  readonly fields: Fields
}

/** The place of the last entry with one value of a field, and whether a row with another key has that value too. */
interface Holder {
  readonly at: number
  readonly isShared: boolean
}

const lookalikeBytesMax = 2 * generationBytesMax
const bytesOf = ({ content, id }: ReadRow): number => entryBytes + id.length + content.length

/** Finds a row of another key that a value may be a spread of. */
export class Lookalikes {
  private entries: Array<Entry> = []
  private bytes = 0
  /** It is filled by the first write after a read. */
  private holders = new Map<string, Map<unknown, Holder>>()
  private indexed = 0
  private readonly recentMax: number

  /** A row before the last `recentMax` may be alike by chance, so it counts only with a text that no other row has. */
  constructor(recentMax: number) {
    this.recentMax = recentMax
  }

  add(row: ReadRow, fields: Fields): void {
    this.bytes += bytesOf(row)
    if (this.entries.push({ row, fields }) < 2 * this.recentMax || this.bytes < lookalikeBytesMax) return
    this.entries = this.entries.slice(this.entries.length >> 1)
    this.bytes = this.entries.reduce((sum, entry) => sum + bytesOf(entry.row), 0)
    if (this.indexed > 0) this.holders = new Map()
    this.indexed = 0
  }

  /** The row whose fields the value has in the same order, with equal values in most of them, and in at least two. */
  find(value: Fields): ReadRow | undefined {
    this.fillHolders()
    const names = Object.keys(value)
    let best: ReadRow | undefined
    let most = Math.max(1, names.length / 2)
    for (const name of names) {
      const holder = this.holders.get(name)?.get(value[name])
      if (holder === undefined) continue
      const isRecent = holder.at >= this.entries.length - this.recentMax
      if (!isRecent && (holder.isShared || typeof value[name] !== "string")) continue
      const entry = this.entries[holder.at] as Entry
      let equal = 0
      for (const one of names) if (entry.fields[one] === value[one]) equal += 1
      if (equal <= most || !Object.keys(entry.fields).every((one, i) => names[i] === one)) continue
      best = entry.row
      most = equal
    }
    return best
  }

  private fillHolders(): void {
    for (; this.indexed < this.entries.length; this.indexed++) {
      const { fields, row } = this.entries[this.indexed] as Entry
      for (const name in fields) {
        const holders = this.holders.get(name) ?? new Map<unknown, Holder>()
        const last = holders.get(fields[name])
        const isShared = last !== undefined && (last.isShared || this.entries[last.at]?.row.id !== row.id)
        this.holders.set(name, holders.set(fields[name], { at: this.indexed, isShared }))
      }
    }
  }
}
