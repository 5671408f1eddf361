/**
 * Detects whether the raw keys have changed since a base or raw copy. The log contains no raw writes, so the writer
 * reads the raw keys and compares their checksums with the manifest. This adds no cost to writes, and also finds the
 * writes of programs that run no backup. A store skips the scan for a region that has had no write since the last
 * comparison.
 */
import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import { writeDataFile } from "../base/dataFile.ts"
import { rangeOf } from "../base/layerPages.ts"
import type { FileEntry, Manifest, Mark } from "../base/Manifest.ts"
import { otherDataOf } from "../base/Plan.ts"
import { readRange } from "../base/readRange.ts"
import { type DataKind, isRaw } from "../common/Kind.ts"
import { everything, firstItem } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { makeSink } from "./makeSink.ts"

/**
 * The minimum interval between comparisons, and so between raw copies. The interval is longer for a large copy, so that
 * raw copies upload at most `bytesPerHourMax`.
 */
const compareEveryMsMin = 10 * 60_000
const bytesPerHourMax = 64 * 1_048_576
/**
 * The shorter interval for a database that was empty at its base. It can be the target of a restore, whose raw keys
 * should reach the archive soon.
 */
const compareEmptyEveryMs = 10_000

export class RawKeys {
  hasChanged = false
  /** The base has all raw writes that were acknowledged before this timestamp. */
  sentTs: bigint
  private readonly endpoint: BackupEndpoint
  private readonly files: ReadonlyArray<FileEntry>
  private readonly marks = new Map<FileEntry, Mark | undefined>()
  private readonly everyMs: number
  private comparedTs: bigint
  private isComparing = false

  constructor(endpoint: BackupEndpoint, { cluster, files, timestamp }: Manifest, base: BaseEntry) {
    this.endpoint = endpoint
    this.files = files.filter(({ kind }) => isRaw(kind))
    this.sentTs = BigInt(timestamp)
    this.comparedTs = this.sentTs
    // Use the recorded Raft log positions only in the cluster that wrote them. A restored database has other regions,
    // whose ids and indexes can be the same by chance.
    if (cluster === String(endpoint.clusterId)) for (const file of this.files) this.marks.set(file, file.mark)
    const hours = files.reduce((sum, { bytes, kind }) => sum + (kind === "txn" ? 0 : bytes), 0) / bytesPerHourMax
    const isEmpty = base.items === 0 && base.raw === undefined
    this.everyMs = isEmpty ? compareEmptyEveryMs : Math.max(compareEveryMsMin, hours * 3_600_000)
  }

  /**
   * True if a comparison should start now. `neededTs` is the timestamp that a waiting flush needs `sentTs` to reach.
   */
  isDue(ts: bigint, neededTs: bigint): boolean {
    if (this.isComparing || this.hasChanged) return false
    return neededTs > this.sentTs || physicalMsOf(ts) - physicalMsOf(this.comparedTs) >= this.everyMs
  }

  /**
   * Compares the raw keys with the manifest. Sets `hasChanged` if they differ, and otherwise advances `sentTs` to `ts`.
   */
  compare(ts: bigint, neededTs: bigint): Effect.Effect<void> {
    this.isComparing = true
    this.comparedTs = ts
    const work = Effect.gen({ self: this }, function* () {
      // Skip the comparison during a restore, unless a flush needs it. A copy that is taken then would have only some
      // of the restored keys.
      if (neededTs <= this.sentTs && (yield* readRestoreMark(this.endpoint)) !== undefined) return
      if (yield* this.areSame()) this.sentTs = ts
      else this.hasChanged = true
    })
    return work.pipe(
      // Treat keys that cannot be read as changed. If the error persists, the raw copy that follows reports it.
      Effect.catch(({ message }) => {
        this.hasChanged = true
        return Effect.logDebug(`the raw keys could not be compared with the base: ${message}`)
      }),
      Effect.ensuring(
        Effect.sync(() => {
          this.isComparing = false
        })
      )
    )
  }

  private readonly areSame = Effect.fnUntraced({ self: this }, function* () {
    const { endpoint } = this
    for (const data of [...endpoint.data.kinds, ...otherDataOf(endpoint)].filter(({ kind }) => isRaw(kind))) {
      const files = this.files.filter(({ kind }) => kind === data.kind)
      if (files.length === 0 && (yield* firstItem(data.pages(everything, 0n))) !== undefined) return false
      for (const file of files) if (!(yield* this.isSame(data, file))) return false
    }
    return true
  })

  private readonly isSame = Effect.fnUntraced({ self: this }, function* (data: KindData<DataKind>, file: FileEntry) {
    const mark = this.marks.get(file)
    const reading = yield* readRange(data, rangeOf(file), 0n, mark && { mark, timestamp: 0n })
    // Raw keys have no versions, so a store can answer with only the changes in just one case: nothing has changed.
    if (reading.hasChangesOnly) return true
    const found = yield* writeDataFile(makeSink(file.name), file.name, reading.chunks)
    if (found?.crc32 !== file.crc32 || found.bytes !== file.bytes) return false
    this.marks.set(file, reading.mark())
    return true
  })
}
