/**
 * Finds the changes of raw keys for the log. The raw keys are divided into parts, one for each region, and each part has
 * a mark: a position in the region's Raft log.
 *
 * Invariant: if a key was not written after its part's mark, the archive has the key's present value. So a mark moves
 * only after the changes before it are in the log, and an older mark is always safe.
 *
 * A *pass* asks the stores for the keys that were written after each mark. A store does not know them after a split, a
 * crash, a loss of history or too many writes, and TiKV never does. Such a part is compared with the archive, unless its checksum is
 * unchanged. In both cases only the differences are uploaded.
 */
import { crc32 } from "@reefkv/base/checksum"
import { Effect, Option, Schema } from "effect"
import type { BaseError } from "../base/BaseError.ts"
import { type Chunk, type Chunks, decoded, emptyFileCrc, encodePage } from "../base/dataFile.ts"
import { rangeOf } from "../base/layerPages.ts"
import { type Manifest, Mark } from "../base/Manifest.ts"
import { regionPartsOf } from "../base/Plan.ts"
import { rawTimestampOf } from "../base/rawCopies.ts"
import { type RangeDeleted, readRange } from "../base/readRange.ts"
import { BackupError } from "../common/BackupError.ts"
import { isRaw } from "../common/Kind.ts"
import { changes, type Pages } from "../common/pages.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { dateOf } from "../log/calendar.ts"
import type { BaseEntry, RawBlock } from "../log/LogObject.ts"
import { archivedKeys, expiredAsDeleted } from "../log/loggedChanges.ts"
import { timeText } from "../log/Timeline.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { rawMarksName } from "./marks.ts"

const Part = Schema.Struct({ start: Schema.String, end: Schema.String, mark: Schema.optional(Mark) })
type Part = typeof Part.Type & {
  /** The checksum of the archive's keys in this part, if it is known. It is computed like that of a data file. */
  readonly crc32?: number | undefined
  /** True if the part was compared while a new base was written. See `onBase`. */
  readonly isComparedBesideBase?: boolean | undefined
}

/** `copy` is the timestamp of the base or raw copy that the marks continue, and `rawTs` is the log's at the save. */
const Saved = Schema.fromJsonString(
  Schema.Struct({
    copy: Schema.BigIntFromString,
    rawTs: Schema.optional(Schema.BigIntFromString),
    parts: Schema.Array(Part)
  })
)
const idOf = ({ end, start }: Part): string => `${start}-${end}`

/** Passes changes on to the log. */
export interface RawOutput {
  readonly add: (block: RawBlock) => Effect.Effect<void>
  /** Completes when the log has all blocks. */
  readonly drain: Effect.Effect<void>
}

export class RawChanges {
  /** True if the database has raw keys, or had any since the base. */
  hasKeys = false
  private readonly writer: WriterParts
  private readonly log: LogAppender
  private readonly data: KindData
  private parts: ReadonlyArray<Part> = []
  /** The base with which the running pass compares. */
  private passBaseTs = 0n
  private savedText: string | undefined
  /** True if the running pass has found a store that lacks writes from before a mark, and has not warned yet. */
  private hasLostMark = false

  constructor(writer: WriterParts, log: LogAppender, data: KindData) {
    this.writer = writer
    this.log = log
    this.data = data
  }

  /** The regions of the parts. A part without a mark has the id 0. */
  get regions(): ReadonlyArray<number> {
    return this.parts.map(({ mark }) => mark?.region ?? 0)
  }

  /** Finds the first marks. `manifest` is that of the base, or of its newest raw copy. */
  readonly begin = Effect.fnUntraced({ self: this }, function* (base: BaseEntry, manifest: Manifest) {
    const { clusterId, noun, records } = this.writer.endpoint
    const { last } = this.log
    const copy = rawTimestampOf(base)
    const isAsCopied = (last.rawTs ?? 0n) <= copy
    const files = manifest.files.filter(({ kind }) => isRaw(kind))
    this.hasKeys = !isAsCopied || files.some(({ items }) => items > 0)
    // Use marks only in the cluster that wrote them. A restored database has other regions, whose ids and indexes can be
    // the same by chance.
    const isOwn = manifest.cluster === String(clusterId)
    const copied = files.flatMap(({ crc32, end, kind, mark, start }) =>
      kind === "raw" && isAsCopied ? { start, end, crc32, mark: isOwn ? mark : undefined } : []
    )
    this.savedText = yield* records.get(rawMarksName(last.log))
    const saved = Option.getOrUndefined(Schema.decodeUnknownOption(Saved)(this.savedText))
    const checksums = new Map(copied.map((part) => [idOf(part), part.crc32]))
    // A database's store may be a copy from between the save and the log's later changes, which no mark would reveal.
    // A cluster's scheduler detects older copies.
    const isOutdated = noun === "database" && saved?.rawTs !== last.rawTs
    this.parts =
      saved?.copy === copy && !isOutdated && last.cluster === String(clusterId)
        ? saved.parts.map((part) => ({ ...part, crc32: checksums.get(idOf(part)) }))
        : copied
  })

  /**
   * Call it when the log has a new base. A part that was only compared with the old base must be compared again: the new
   * base may have read a value that was changed back before the comparison. For the same reason, a part keeps its checksum
   * only if the new base has that checksum too. Call it again after a pass that has overlapped the change.
   */
  onBase({ files }: Manifest): void {
    const checksums = new Map(files.flatMap((file) => (file.kind === "raw" ? [[idOf(file), file.crc32] as const] : [])))
    this.parts = this.parts.map((part) => {
      if (part.isComparedBesideBase) return { start: part.start, end: part.end }
      return part.crc32 === checksums.get(idOf(part)) ? part : { ...part, crc32: undefined }
    })
  }

  /** Saves the marks in the database, so that the next writer need not compare all keys. */
  readonly save = Effect.fnUntraced({ self: this }, function* (base: BaseEntry) {
    const parts = this.parts.map(({ end, mark, start }) => ({ start, end, mark }))
    const text = Schema.encodeSync(Saved)({ copy: rawTimestampOf(base), rawTs: this.log.last.rawTs, parts })
    if (text === this.savedText) return
    yield* this.writer.endpoint.records.set(rawMarksName(this.log.last.log), text)
    this.savedText = text
  })

  /** Sends the changes of the regions that `isWanted` accepts, and of all parts without a mark. */
  readonly pass = Effect.fnUntraced(
    { self: this },
    function* (base: BaseEntry, isWanted: (region: number) => boolean, output: RawOutput) {
      const { endpoint } = this.writer
      this.passBaseTs = base.timestamp
      this.hasLostMark = false
      const known = new Map(this.parts.map((part) => [idOf(part), part]))
      const parts = regionPartsOf(endpoint.data.form, "raw", yield* endpoint.regions).map(
        ({ end, start }): Part => known.get(idOf({ start, end })) ?? { start, end }
      )
      // Forget the checksums during the pass. If it fails, the log may have some of its changes.
      this.parts = parts.map((part) => ({ ...part, crc32: undefined }))
      const send = (kind: RawBlock["kind"], { bytes, count }: Chunk) => {
        this.hasKeys ||= count > 0
        return count === 0 ? Effect.void : output.add({ kind, items: bytes })
      }
      const unknown = new Map<number, "differs" | "same">()
      for (const [i, part] of parts.entries()) {
        if (part.mark !== undefined && !isWanted(part.mark.region)) continue
        const found = yield* this.sendKnown(part, (chunk) => send("raw", chunk))
        parts[i] = found.part
        if (found.comparison !== undefined) unknown.set(i, found.comparison)
      }
      // Compare neighbors together, because each comparison reads the log since the base. The other column families come
      // last, because the new marks cover their writes too.
      for (const { data, isDue } of [
        { data: this.data, isDue: (i: number) => unknown.get(i) === "differs" },
        ...endpoint.data.families.map((data) => ({ data, isDue: (i: number) => unknown.has(i) }))
      ]) {
        for (const [first, end] of runsOf(parts, isDue)) {
          const run = parts.slice(first, end)
          const span = { kind: data.kind, start: run[0]!.start, end: run.at(-1)!.end }
          const read = (i: number, part: Part): void => {
            parts[first + i] = part
          }
          const now = data === this.data ? this.readAll(run, read) : data.pages(rangeOf(span), 0n)
          const compare = Effect.gen({ self: this }, function* () {
            const { bases, last } = this.log
            const archived = yield* archivedKeys(this.writer.archive, { bases, last }, base, last.to, span)
            const live = Effect.map(expiredAsDeleted(archived, endpoint.data.nowSeconds), (page) =>
              page?.filter(({ value }) => value !== undefined)
            )
            const differences = changes<BaseError | RangeDeleted>(live, now)
            for (let page = yield* differences; page !== undefined; page = yield* differences) {
              if (page.length === 0) continue
              this.warnOfLoss()
              yield* send(data.kind, encodePage(page))
            }
          })
          yield* Effect.scoped(compare)
        }
      }
      yield* output.drain
      this.parts = parts
    },
    Effect.catchTag("RangeDeleted", () => new BackupError({ message: "a region has changed while it was read" }))
  )

  /** Raw keys have no versions, so the writer cannot tell an older value from a new write, and must send both. */
  private warnOfLoss(): void {
    if (!this.hasLostMark) return
    this.hasLostMark = false
    const { archive, state } = this.writer
    const until = timeText(dateOf(this.log.last, this.log.last.to))
    state.emit(
      "gap",
      `a store has gone back to an earlier state, so the backup in ${archive.name} may replace raw values by older ones. Restore to ${until} to get the newer values`
    )
  }

  private get isBesideBase(): boolean {
    return this.log.runningBaseTs !== undefined || this.log.currentBase?.timestamp !== this.passBaseTs
  }

  /** Sends the part's changes if its store knows them. Otherwise `comparison` says whether its checksum has changed. */
  private readonly sendKnown = Effect.fnUntraced(
    { self: this },
    function* (part: Part, send: (chunk: Chunk) => Effect.Effect<void>) {
      const { mark } = part
      if (mark === undefined && part.crc32 === undefined) return { part, comparison: "differs" as const }
      const earlier = mark && { mark, timestamp: 0n, wantsRawChanges: true }
      const {
        chunks,
        hasChangesOnly,
        hasLostMark,
        mark: markNow
      } = yield* readRange(this.data, rangeOf(part), 0n, earlier)
      this.hasLostMark ||= hasLostMark === true
      if (hasChangesOnly) {
        let count = 0
        for (let chunk = yield* chunks; chunk !== undefined; chunk = yield* chunks) {
          count += chunk.count
          yield* send(chunk)
        }
        return { part: { ...part, mark: markNow(), crc32: count === 0 ? part.crc32 : undefined } }
      }
      if (part.crc32 === undefined) return { part, comparison: "differs" as const }
      let sum = emptyFileCrc
      for (let chunk = yield* chunks; chunk !== undefined; chunk = yield* chunks) sum = crc32(chunk.bytes, sum)
      if (sum !== part.crc32) return { part, comparison: "differs" as const }
      return {
        part: { ...part, mark: markNow(), isComparedBesideBase: this.isBesideBase },
        comparison: "same" as const
      }
    }
  )

  /** Reads all keys of consecutive parts, and reports each part with its new mark and checksum. */
  private readAll(run: ReadonlyArray<Part>, onRead: (i: number, part: Part) => void): Pages<BaseError | RangeDeleted> {
    let at = 0
    let reading: Effect.Success<ReturnType<typeof readRange>> | undefined
    let sum = emptyFileCrc
    const chunks: Chunks<BaseError | RangeDeleted> = Effect.gen({ self: this }, function* () {
      for (let part = run[at]; part !== undefined; part = run[++at]) {
        reading ??= yield* readRange(this.data, rangeOf(part), 0n, undefined)
        const chunk = yield* reading.chunks
        if (chunk !== undefined) {
          sum = crc32(chunk.bytes, sum)
          return chunk
        }
        onRead(at, { ...part, mark: reading.mark(), crc32: sum, isComparedBesideBase: this.isBesideBase })
        reading = undefined
        sum = emptyFileCrc
      }
      return undefined
    })
    return decoded(chunks)
  }
}

/** Returns the start and end index of each run of consecutive parts whose indexes `isDue` accepts. */
const runsOf = (parts: ReadonlyArray<Part>, isDue: (i: number) => boolean): ReadonlyArray<[number, number]> => {
  const runs: Array<[number, number]> = []
  for (const i of parts.keys()) {
    if (!isDue(i)) continue
    const last = runs.at(-1)
    if (last?.[1] === i) last[1]++
    else runs.push([i, i + 1])
  }
  return runs
}
