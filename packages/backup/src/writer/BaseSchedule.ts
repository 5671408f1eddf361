/**
 * Decides when a base is due, and writes it beside the log. A base is due
 *
 * - if the log continues no base, as at the first start and after a gap;
 * - if objects of the newest base were deleted from the archive;
 * - if the log has outgrown the last base, because a restore would then spend most of its time on the log;
 * - once a day. If the log has no change, the base is first only computed: raw keys can have changed, which the log does not have.
 */
import { type Archive, chunksOf, joinChunks, within } from "@reefkv/archive/internal"
import { physicalMsOf } from "@reefkv/wire"
import { Cause, Effect, type Scope, Stream } from "effect"
import { manifestName, readManifest, sha256Of } from "../base/Manifest.ts"
import { writeBase } from "../base/writeBase.ts"
import { messageOf } from "../common/BackupError.ts"
import { bytesText, plural } from "../common/units.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { basePrefix } from "../log/Timeline.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { deleteBase, isPresent } from "./retention.ts"
import { isFinal, type WriterError } from "./WriterError.ts"

const dayMs = 86_400_000
/** These two bound the number of bases of a small database with many writes. */
const logBytesMin = 64 * 1_048_576
const baseEveryMsMin = 10 * 60_000
/** A program that exits sooner does not read all its data only to find that nothing has changed. */
const compareAfterMs = 60_000
const failedPauseMs = 30_000
/** A base keeps old versions from GC, so it is given up if an outage lets it make no progress for this long. */
const stuckMsMax = 3_600_000
const checkEveryMs = 10 * 60_000
/** Regions at the same time. The store's own work comes first. */
const jobs = 1

interface Finished {
  readonly entry: BaseEntry
  /** The bytes of the log when the base began. */
  readonly logBytes: number
  /** A timestamp after the last read of the base. */
  readonly endTs: bigint
  readonly leftOut: ReadonlyArray<string>
}

/** An archive that keeps nothing but a manifest. */
const makeSink = (name: string): Archive => {
  let manifest: Uint8Array | undefined
  return {
    name,
    create: Effect.fnUntraced(function* (object, content) {
      const chunks = chunksOf(content)
      if (object === manifestName) manifest = yield* joinChunks(chunks)
      else while ((yield* chunks) !== undefined);
      return "created" as const
    }),
    read: (object) => Effect.sync(() => (object === manifestName && manifest ? chunksOf(manifest) : undefined)),
    list: () => Stream.empty,
    delete: () => Effect.void,
    removeUnfinished: () => Effect.void
  }
}

/** After these a base continues at its timestamp. After others it begins again. */
const isOutage = (error: WriterError): boolean =>
  error.reason === "unreachable" || error.reason === "unavailable" || error.reason === "deadline"

export class BaseSchedule {
  /** A base has finished or was found missing since the last `look`. */
  hasNews = false
  /** The catalog names a current base that the archive does not have. */
  isBaseMissing = false
  private readonly parts: WriterParts
  private readonly log: LogAppender
  private isForced: boolean
  private finished: Finished | undefined
  private notBeforeMs = 0
  private compareAtMs: number
  private checkAtMs = 0

  constructor(parts: WriterParts, log: LogAppender, options: { readonly isForced: boolean }) {
    this.parts = parts
    this.log = log
    this.isForced = options.isForced
    this.compareAtMs = parts.state.nowMs() + compareAfterMs
  }

  /** The base that is complete, and that the log does not announce yet. */
  look(): Finished | undefined {
    this.hasNews = false
    return this.finished
  }

  /** The catalog with a new base, and without the oldest bases if something else has deleted their objects. */
  readonly catalogWith = Effect.fnUntraced({ self: this }, function* ({ entry }: Finished) {
    const { archive, state } = this.parts
    const { bases } = this.log
    let first = 0
    for (const base of bases) {
      if (yield* state.retrying("log", isPresent(archive, base), isFinal)) break
      first++
    }
    if (first > 0) {
      state.emit("gap", `${archive.name} cannot restore its oldest times, because objects were deleted from it`)
    }
    return [...bases.slice(first), entry]
  })

  /** Call it after an object was written, so that an idle database makes no request. */
  readonly checkCurrentBase = Effect.fnUntraced({ self: this }, function* () {
    const { archive, state } = this.parts
    const { currentBase, runningBaseTs } = this.log
    if (currentBase === undefined || runningBaseTs !== undefined || state.nowMs() < this.checkAtMs) return
    this.checkAtMs = state.nowMs() + checkEveryMs
    if (yield* state.retrying("log", isPresent(archive, currentBase), isFinal)) return
    this.isBaseMissing = true
    this.hasNews = true
    state.onFailure(
      "base",
      `objects of the newest base were deleted from ${archive.name}, so the backup writes a new base`
    )
  })

  onAnnounced({ entry, leftOut }: Finished): void {
    const { archive, state } = this.parts
    this.finished = undefined
    this.log.runningBaseTs = undefined
    this.isForced = false
    this.isBaseMissing = false
    this.checkAtMs = state.nowMs() + checkEveryMs
    const notes = leftOut.map((text) => `. Left out: ${text}`).join("")
    state.emit(
      "base",
      `a base of ${plural(entry.items, "key")} (${bytesText(entry.bytes)}) is in ${archive.name}${notes}`
    )
  }

  /** `ts` must be above the `to` of the last object. Closing the scope gives the base up. */
  maybeStart(ts: bigint): Effect.Effect<void, never, Scope.Scope> {
    const { log } = this
    const need = log.runningBaseTs === undefined ? this.needAt(physicalMsOf(ts)) : undefined
    if (need === undefined) return Effect.void
    log.runningBaseTs = ts
    const { logBytes, number } = log.last
    const work = this.take(ts, { firstLog: number + 1, logBytes, unlessSameAs: need.unlessSameAs })
    return Effect.asVoid(Effect.forkScoped(work))
  }

  private needAt(nowMs: number): { readonly unlessSameAs?: string } | undefined {
    const { baseLogBytes, currentBase, last } = this.log
    if (nowMs < this.notBeforeMs) return undefined
    if (currentBase === undefined || this.isForced || this.isBaseMissing) return {}
    const ageMs = nowMs - physicalMsOf(currentBase.timestamp)
    const grown = last.logBytes - baseLogBytes
    if (ageMs >= baseEveryMsMin && grown > Math.max(logBytesMin, currentBase.bytes)) return {}
    if (ageMs < (this.parts.state.options.baseEveryMs ?? dayMs)) return undefined
    if (grown > 0) return {}
    return nowMs < this.compareAtMs ? undefined : { unlessSameAs: currentBase.content }
  }

  private write(archive: Archive, timestamp: bigint) {
    const { endpoint, state } = this.parts
    let furthest = { done: 0, atMs: state.nowMs() }
    const show = (done: number): void => {
      if (done > furthest.done) furthest = { done, atMs: state.nowMs() }
    }
    const attempt = Effect.gen(function* () {
      const written = yield* writeBase(endpoint, archive, { timestamp, jobs, progress: { show, end: () => {} } })
      const files = (yield* readManifest(archive))?.manifest.files ?? []
      const content = sha256Of(JSON.stringify(files.map(({ mark: _, ...file }) => file)))
      return { ...written, content, endTs: yield* endpoint.data.timestamp }
    })
    return state.retrying("base", attempt, (error) => !isOutage(error) || state.nowMs() - furthest.atMs > stuckMsMax)
  }

  private take(
    timestamp: bigint,
    plan: { readonly firstLog: number; readonly logBytes: number; readonly unlessSameAs: string | undefined }
  ): Effect.Effect<void> {
    const { archive, state } = this.parts
    const { firstLog, logBytes, unlessSameAs } = plan
    const work = Effect.gen({ self: this }, function* () {
      if (
        unlessSameAs !== undefined &&
        (yield* this.write(makeSink(archive.name), timestamp)).content === unlessSameAs
      ) {
        this.compareAtMs = state.nowMs() + dayMs
        this.log.runningBaseTs = undefined
        return
      }
      const folder = within(archive, basePrefix(timestamp))
      const { bytes, content, endTs, items, leftOut, sha256 } = yield* this.write(folder, timestamp)
      this.finished = { entry: { timestamp, sha256, content, firstLog, bytes, items }, logBytes, endTs, leftOut }
      this.hasNews = true
      state.wake()
    })
    return Effect.catchCause(work, (cause) => {
      if (Cause.hasInterruptsOnly(cause)) return Effect.void
      this.log.runningBaseTs = undefined
      this.notBeforeMs = state.nowMs() + failedPauseMs
      state.onFailure("base", `the base could not be written: ${messageOf(Cause.squash(cause))}`)
      // Repeated attempts would otherwise fill the archive. If this fails too, the sweep after the next base deletes the files.
      return Effect.catch(deleteBase(archive, timestamp), ({ message }) =>
        Effect.logDebug(`the files of an unfinished base were not deleted: ${message}`)
      )
    })
  }
}
