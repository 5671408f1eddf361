/**
 * Remembers which raw keys were written, so that a continuous backup reads only those. Raw keys have no versions from
 * which the changes could be found later.
 *
 * Invariant: a region's list has the key of every raw write that this replica has applied after the Raft log index
 * `sinceIndex`. A write that is not listed raises `sinceIndex`, and a reader with an older index must compare the whole
 * region. Indexes are the same on all replicas, so a reader can continue at another leader.
 *
 * A backup asks only leaders, so the other stores learn of it from the scheduler (SafePointRounds.ts). A store that knows
 * of no backup lists only its first few writes, which can precede the news of a backup that starts with it. Later writes
 * cost it one comparison. Nothing is stored on disk.
 */
import type { RegionChange, RegionObserver, RegionStatus, WriteCommand, WriteObserver } from "@reefkv/core"
import type { EngineService } from "@reefkv/engine"
import { type ApiVersion, compareBytes, type KeyRange, keyInRange, type RegionId } from "@reefkv/wire"

/** The memory of all lists of a store, unless the setting `memory` is low. It holds about 160,000 keys of 40 bytes. */
export const usualRawWritesBytes = 16 * 1024 * 1024
const unaskedBytesMax = 1024 * 1024
const entryOverheadBytes = 64
/** A range deletion is listed key by key up to this number, which bounds the time for which it holds the event loop. */
const deletedKeysMax = 16_384
const rawModeOfV2 = "r".charCodeAt(0)

interface Entry {
  readonly index: number
  /** The key in stored form, with one character for each byte. A string needs far less memory than a `Uint8Array`. */
  readonly key: string
}

interface List {
  sinceIndex: number
  entries: Array<Entry>
  /** The engine batch with the newest write, and the index of the region's first raw write in that batch. */
  batch: number
  batchIndex: number
}

const emptyList = (): List => ({ sinceIndex: 0, entries: [], batch: -1, batchIndex: 0 })
const bytesOf = ({ key }: Entry): number => entryOverheadBytes + key.length

const keysAfter = (entries: ReadonlyArray<Entry>, index: number, { end, start }: KeyRange): Array<Uint8Array> => {
  const written = entries.slice(entries.findLastIndex((entry) => entry.index <= index) + 1)
  const keys = Array.from(new Set(written.map(({ key }) => key)), (key) => Buffer.from(key, "latin1"))
  return keys.filter((key) => keyInRange(key, start, end))
}

export interface RawWritesParts {
  readonly apiVersion: ApiVersion
  /** The column family of raw requests that name none. */
  readonly usualFamily: WriteCommand["cf"]
  readonly bytesMax: number | undefined
  readonly engine: Pick<EngineService, "latest">
  /** Runs a read of the engine, and returns false if it has failed. */
  readonly tryRead: (regionId: RegionId, read: () => void) => boolean
  /** Called for each log entry with a raw write, while the store knows of a backup. */
  readonly onWrite: (regionId: RegionId) => void
}

export class RawWrites implements RegionObserver, WriteObserver {
  private readonly parts: RawWritesParts
  private readonly lists = new Map<RegionId, List>()
  private isAsked = false
  private hasBackup = false
  private bytes = 0
  /** The bytes of all entries so far, including those that were dropped. */
  private addedBytes = 0
  private writtenBatches = 0

  constructor(parts: RawWritesParts) {
    this.parts = parts
  }

  /** Lists all further writes. */
  onAsked(): void {
    this.isAsked = true
  }

  /** Takes the scheduler's word on whether the cluster has a continuous backup. */
  onBackupKnown(hasBackup: boolean): void {
    this.hasBackup = hasBackup
  }

  /** Returns the sorted keys of the range that were written after `index`, or undefined if they are not known. */
  keysSince(status: RegionStatus, index: number, range: KeyRange): ReadonlyArray<Uint8Array> | undefined {
    const { entries = [], sinceIndex = 0 } = this.lists.get(status.region.id) ?? {}
    if (index < Math.max(sinceIndex, status.loadedIndex) || index > status.appliedIndex) return undefined
    return keysAfter(entries, index, range).sort(compareBytes)
  }

  readonly onApply: WriteObserver["onApply"] = (regionId, writes, _batch, index = Number.POSITIVE_INFINITY) => {
    const isWanted = this.isAsked || this.hasBackup
    let list: List | undefined
    for (const write of writes) {
      if (!this.isRaw(write)) continue
      list ??= this.listOf(regionId, index)
      const isListing = isWanted || this.addedBytes < unaskedBytesMax
      if (!isListing || !this.add(regionId, list, write, index)) this.forgetUntil(list, index)
    }
    if (list === undefined || !isWanted) return
    while (this.bytes > (this.parts.bytesMax ?? usualRawWritesBytes)) this.forgetOlderHalf()
    this.parts.onWrite(regionId)
  }

  readonly onWritten = (): void => {
    this.writtenBatches++
  }

  readonly onChange = ({ regionId, type }: RegionChange): void => {
    const list = type === "removed" ? this.lists.get(regionId) : undefined
    if (list === undefined) return
    this.forgetUntil(list, Number.POSITIVE_INFINITY)
    this.lists.delete(regionId)
  }

  /** With API version V1, a store cannot tell raw keys from the rows of transactions, so all writes count. */
  private isRaw(write: WriteCommand): boolean {
    const { apiVersion } = this.parts
    if (apiVersion === "DUAL") return write.cf === "raw" || write.cf === "raw_lock" || write.cf === "raw_write"
    if (apiVersion !== "V2") return true
    return write.cf === "default" && (write.type === "deleteRange" || write.key[0] === rawModeOfV2)
  }

  /** Returns the list for a write at `index`. */
  private listOf(regionId: RegionId, index: number): List {
    const list = this.lists.getOrInsertComputed(regionId, emptyList)
    if (list.batch !== this.writtenBatches) {
      list.batch = this.writtenBatches
      list.batchIndex = index
    }
    return list
  }

  /** Lists the keys of the write. Returns false if it cannot: lists have only keys of the usual column family. */
  private add(regionId: RegionId, list: List, write: WriteCommand, index: number): boolean {
    const { engine, tryRead, usualFamily } = this.parts
    if (write.cf !== usualFamily) return false
    const addKey = (key: Uint8Array): true => {
      const entry = { index, key: Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1") }
      list.entries.push(entry)
      this.bytes += bytesOf(entry)
      this.addedBytes += bytesOf(entry)
      return true
    }
    if (write.type !== "deleteRange") return addKey(write.key)
    // The engine still has the deleted keys, but lacks those that the same batch has put. List them again, because a
    // mark from a replica with other batches can lie between the put and the deletion.
    if (list.sinceIndex >= list.batchIndex) return false
    const before = list.entries.length
    for (const key of keysAfter(list.entries, list.batchIndex - 1, write)) addKey(key)
    const range = { start: write.start, end: write.end, limit: deletedKeysMax }
    const isRead = tryRead(regionId, () => engine.latest.scan(write.cf, range, addKey))
    return isRead && list.entries.length - before < deletedKeysMax
  }

  private forgetUntil(list: List, index: number): void {
    list.sinceIndex = Math.max(list.sinceIndex, index)
    if (list.entries.length === 0) return
    const count = list.entries.findLastIndex((entry) => entry.index <= index) + 1
    for (const entry of list.entries.splice(0, count)) this.bytes -= bytesOf(entry)
  }

  private forgetOlderHalf(): void {
    for (const list of this.lists.values()) {
      const middle = list.entries[(list.entries.length - 1) >> 1]
      if (middle !== undefined) this.forgetUntil(list, middle.index)
    }
  }
}
