/**
 * Tells whether the raw keys still equal those of one base or raw copy. The log has no raw writes, so the writer reads the raw keys and compares
 * their checksums with the base's manifest. That costs a write nothing, and also finds the writes of programs without a writer.
 * A store answers without a scan for a region that has had no write since the last comparison.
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

/** Changed raw keys cause a raw copy after this time. For a large copy it is longer, so that they cause at most `bytesPerHourMax`. */
const compareEveryMsMin = 10 * 60_000
const bytesPerHourMax = 64 * 1_048_576
/** An empty database can be the target of a restore, whose raw keys should not wait. */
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
    // A restored database has other regions, whose ids and indexes can be the same by chance.
    if (cluster === String(endpoint.clusterId)) for (const file of this.files) this.marks.set(file, file.mark)
    const hours = files.reduce((sum, { bytes, kind }) => sum + (kind === "txn" ? 0 : bytes), 0) / bytesPerHourMax
    const isEmpty = base.items === 0 && base.raw === undefined
    this.everyMs = isEmpty ? compareEmptyEveryMs : Math.max(compareEveryMsMin, hours * 3_600_000)
  }

  /** `neededTs`: a flush waits until `sentTs` has reached it. */
  isDue(ts: bigint, neededTs: bigint): boolean {
    if (this.isComparing || this.hasChanged) return false
    return neededTs > this.sentTs || physicalMsOf(ts) - physicalMsOf(this.comparedTs) >= this.everyMs
  }

  /** Sets `hasChanged`, or advances `sentTs` to `ts`. */
  compare(ts: bigint, neededTs: bigint): Effect.Effect<void> {
    this.isComparing = true
    this.comparedTs = ts
    const work = Effect.gen({ self: this }, function* () {
      // A base in the middle of a restore would have only a part of its keys.
      if (neededTs <= this.sentTs && (yield* readRestoreMark(this.endpoint)) !== undefined) return
      if (yield* this.areSame()) this.sentTs = ts
      else this.hasChanged = true
    })
    return work.pipe(
      // Keys that cannot be read count as changed. The base then reports the cause if it lasts.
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
    // Raw keys have no versions, so a store gives only the changes if there are none.
    if (reading.hasChangesOnly) return true
    const found = yield* writeDataFile(makeSink(file.name), file.name, reading.chunks)
    if (found?.crc32 !== file.crc32 || found.bytes !== file.bytes) return false
    this.marks.set(file, reading.mark())
    return true
  })
}
