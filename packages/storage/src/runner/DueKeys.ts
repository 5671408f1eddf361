/**
 * Remembers which keys can have garbage, and from which safe point on, so that GC reads these keys instead of their
 * whole region.
 *
 * Invariant: while a region has a list, every key with present or future garbage is in the list, or is still ahead of
 * the running search. Its timestamp is at most the safe point that makes the garbage. A search of the whole region
 * begins the list, and every applied write adds to it. An event that could break the invariant drops the list: a split,
 * a merge, a snapshot, a lost leadership, a failed search, or a lack of room. GC then searches the whole region again.
 *
 * A list only says where to look. The stored versions alone decide what is deleted (mvcc/garbage.ts).
 *
 * Cost: one copy of the key for each written version, and at most `bytesMax` of memory. Nothing is stored on disk.
 */
import type { RegionObserver, WriteCommand, WriteObserver } from "@reefkv/core"
import { copyInto, mapKey, type RegionId, TIMESTAMP_BYTES, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import { haveSameTimestamp } from "../mvcc/MvccKey.ts"
import type { SafePoints } from "../mvcc/SafePoints.ts"
import { isRollback } from "../mvcc/WriteRecord.ts"

/** The memory of all lists of a store, unless the setting `memory` is low. It holds about 600,000 keys of 40 bytes. */
export const usualDueKeysBytes = 32 * 1024 * 1024
const chunkBytes = 2_048
/** Bounds the time for which one step holds the event loop if a few keys have very many entries. */
const takenEntriesMax = 4_096
/** An entry is its timestamp (8 bytes), the length of its key (4 bytes), and the key in stored form. */
const headBytes = 12

/** Entries that are packed into one buffer, because an object for each key would burden the runtime's heap. */
class Chunk {
  readonly bytes: Uint8Array
  readonly view: DataView
  used = 0
  lowestTs = TIMESTAMP_MAX

  constructor(length: number) {
    this.bytes = new Uint8Array(length)
    this.view = new DataView(this.bytes.buffer)
  }

  endOf(at: number): number {
    return at + headBytes + this.view.getUint32(at + 8)
  }
  keyAt(at: number): Uint8Array {
    return this.bytes.subarray(at + headBytes, this.endOf(at))
  }
  isDue(at: number, points: SafePoints): boolean {
    const ts = this.view.getBigUint64(at)
    return ts <= points.highest && ts <= points.at(points.scopeOf(this.keyAt(at)))
  }
}

/** The keys of one region. A key is listed once for each of its writes. */
export class KeyList {
  entries = 0
  bytes = 0
  /** Every record that becomes garbage above this timestamp does so through a write that has its own entry. */
  unlistedUntilTs = TIMESTAMP_MAX
  private chunks: Array<Chunk> = []
  private isDropped = false
  private readonly onResize: (bytes: number) => void

  constructor(onResize: (bytes: number) => void) {
    this.onResize = onResize
  }

  /** Lists the first `length` bytes of `key`, to be searched when the safe point reaches `ts`. */
  add(key: Uint8Array, length: number, ts: bigint): void {
    if (this.isDropped) return
    const last = this.chunks.at(-1)
    const hasRoom = last !== undefined && last.used + headBytes + length <= last.bytes.length
    const chunk = hasRoom ? last : new Chunk(Math.max(chunkBytes, headBytes + length))
    chunk.view.setBigUint64(chunk.used, ts)
    chunk.view.setUint32(chunk.used + 8, length)
    copyInto(key, 0, length, chunk.bytes, chunk.used + headBytes)
    chunk.used += headBytes + length
    if (ts < chunk.lowestTs) chunk.lowestTs = ts
    this.entries++
    if (hasRoom) return
    this.chunks.push(chunk)
    this.resize(chunk.bytes.length)
  }

  /**
   * Lists a searched key again, unless a later write has listed it for `ts`. Otherwise no entry of a key that is written
   * again and again would ever leave the list.
   */
  keep(key: Uint8Array, ts: bigint): void {
    if (ts <= this.unlistedUntilTs) this.add(key, key.length, ts)
  }

  /** Counts the entries that are due. The count stops soon after `enough`. */
  countDue(points: SafePoints, enough: number): number {
    let count = 0
    for (const chunk of this.chunks) {
      if (chunk.lowestTs > points.highest) continue
      for (let at = 0; at < chunk.used; at = chunk.endOf(at)) if (chunk.isDue(at, points)) count++
      if (count > enough) break
    }
    return count
  }

  /**
   * Removes due entries and returns their keys, each once. It ends with the chunk in which it has `enough` keys, or
   * `takenEntriesMax` entries.
   */
  takeDue(points: SafePoints, enough: number): Array<Uint8Array> {
    const keys = new Map<string, Uint8Array>()
    const entriesLeft = this.entries - takenEntriesMax
    let freed = 0
    for (const chunk of this.chunks) {
      if (chunk.lowestTs > points.highest) continue
      const { used } = chunk
      chunk.used = 0
      chunk.lowestTs = TIMESTAMP_MAX
      for (let at = 0, end = 0; at < used; at = end) {
        end = chunk.endOf(at)
        if (chunk.isDue(at, points)) {
          const key = chunk.keyAt(at).slice()
          keys.set(mapKey(key), key)
          this.entries--
          continue
        }
        const ts = chunk.view.getBigUint64(at)
        if (ts < chunk.lowestTs) chunk.lowestTs = ts
        if (at > chunk.used) chunk.bytes.copyWithin(chunk.used, at, end)
        chunk.used += end - at
      }
      if (chunk.used === 0) freed += chunk.bytes.length
      if (keys.size >= enough || this.entries <= entriesLeft) break
    }
    if (freed > 0) {
      this.chunks = this.chunks.filter(({ used }) => used > 0)
      this.resize(-freed)
    }
    return [...keys.values()]
  }

  drop(): void {
    this.isDropped = true
    this.chunks = []
    this.entries = 0
    this.resize(-this.bytes)
  }

  private resize(bytes: number): void {
    this.bytes += bytes
    this.onResize(bytes)
  }
}

export class DueKeys implements WriteObserver, RegionObserver {
  private bytes = 0
  private readonly bytesMax: number
  private readonly lists = new Map<RegionId, KeyList>()
  /** Writes that readers do not see yet. If they were listed now, a search could take their keys and miss them. */
  private readonly applying: Array<{ readonly regionId: RegionId; readonly writes: ReadonlyArray<WriteCommand> }> = []

  constructor(bytesMax = usualDueKeysBytes) {
    this.bytesMax = bytesMax
  }

  of(regionId: RegionId): KeyList | undefined {
    return this.lists.get(regionId)
  }

  /** Begins an empty list. The caller must search the whole region, and add the keys that will have garbage later. */
  begin(regionId: RegionId): KeyList {
    this.drop(regionId)
    const list = new KeyList((bytes) => {
      this.bytes += bytes
      if (bytes > 0 && this.bytes > this.bytesMax) this.dropLargest()
    })
    this.lists.set(regionId, list)
    return list
  }

  drop(regionId: RegionId): void {
    this.lists.get(regionId)?.drop()
    this.lists.delete(regionId)
  }

  onApply(regionId: RegionId, writes: ReadonlyArray<WriteCommand>): void {
    this.applying.push({ regionId, writes })
  }

  onWritten(): void {
    for (const { regionId, writes } of this.applying) {
      const list = this.lists.get(regionId)
      if (list !== undefined) addVersions(list, writes)
    }
    this.applying.length = 0
  }

  readonly onRole: NonNullable<RegionObserver["onRole"]> = (regionId, { isLeader }) => {
    if (!isLeader) this.drop(regionId)
  }

  readonly onChange: NonNullable<RegionObserver["onChange"]> = ({ regionId, type }) => {
    if (type !== "members") this.drop(regionId)
  }

  /** The region with the most writes loses its list, because a search of that whole region finds the most garbage. */
  private dropLargest(): void {
    const [regionId] = [...this.lists].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a))
    this.drop(regionId)
  }
}

const addVersions = (list: KeyList, writes: ReadonlyArray<WriteCommand>): void => {
  let previous: Uint8Array | undefined
  let ts = 0n
  for (let at = 0; at < writes.length; at++) {
    const write = writes[at]!
    if (write.type !== "put" || write.cf !== "write" || write.key.length <= TIMESTAMP_BYTES) continue
    if (previous === undefined || !haveSameTimestamp(previous, write.key)) {
      previous = write.key
      ts = timestampOf(previous)
    }
    // A rollback is kept while the safe point is at its timestamp.
    list.add(write.key, write.key.length - TIMESTAMP_BYTES, isRollback(write.value) ? ts + 1n : ts)
  }
}
