/**
 * Decides when a new base backup is due, and writes it in the background while the log continues. A base is due
 *
 * - if the log continues no base, as at the first start and after a gap;
 * - if a restored database cannot build on the newest base;
 * - if a store cannot tell whether its history was lost, so that the log may lack commits (docs/internals/feed-history.md);
 * - if the log has grown larger than the last base, because a restore would then spend most of its time on the log;
 * - once a day. If the log has no changes, only the checksums of the base are computed first, and it is uploaded only
 *   if they differ. They can differ because of etcd's keys, which the log does not cover.
 */

import { messageOf, physicalMsOf } from "@reefkv/wire"
import { Cause, Effect, Option, type Scope } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { type Manifest, readManifest, sha256Of } from "../base/Manifest.ts"
import { makeSink } from "../base/makeSink.ts"
import { rawCopyPrefix } from "../base/rawCopies.ts"
import { type WriteBaseOptions, writeBase } from "../base/writeBase.ts"
import { BackupError } from "../common/BackupError.ts"
import { bytesText, plural } from "../common/units.ts"
import { damagePauseMs, damageProblem, storeDamageIn } from "../endpoint/storeDamage.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { basePrefix } from "../log/Timeline.ts"
import { abandonable } from "./abandonable.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { isPresent } from "./losses.ts"
import { damagedBaseName } from "./marks.ts"
import { deleteBase } from "./retention.ts"
import { isFinal, type WriterError } from "./WriterError.ts"
import type { Flush } from "./WriterState.ts"

const dayMs = 86_400_000
/**
 * The log must grow by `logBytesMin`, and the base must be `baseEveryMsMin` old, before the log's size triggers a new
 * base. This limits the number of bases of a small database with many writes.
 */
const logBytesMin = 64 * 1_048_576
const baseEveryMsMin = 10 * 60_000
/**
 * The delay after the start before the daily base of an unchanged log is computed. It spares a short-lived program from
 * reading all its data only to find that nothing has changed.
 */
const compareAfterMs = 60_000
/** The pause after a failed base. It ends early if calls of a durable database wait for a base. */
const failedPauseMs = 30_000
/**
 * A base is abandoned if it makes no progress for this long, as during an outage, because it keeps GC from deleting old
 * versions.
 */
const stuckMsMax = 3_600_000
/** A base that neither makes progress nor fails for this long is reported as a problem. */
const silenceMsMax = 2 * 60_000
/** The number of regions that are backed up concurrently. It is low so that the store's own work has priority. */
const jobs = 1

interface Need {
  readonly unlessSameAs?: string
}

interface Finished {
  /** The base's entry for the catalog. */
  readonly entry: BaseEntry
  /** The bytes of the log when the base began. */
  readonly logBytes: number
  /** A timestamp after the last read of the base. */
  readonly endTs: bigint
  readonly manifest: Manifest
}

/**
 * True for the errors of an outage. After them, a base resumes at the same timestamp. After any other error, it starts
 * again.
 */
const isOutage = (error: WriterError): boolean =>
  error.reason === "unreachable" || error.reason === "unavailable" || error.reason === "deadline"

export class BaseSchedule {
  /**
   * True if something has happened since the last `look` that the writer's main loop must handle, such as a finished base.
   */
  hasNews = false
  private readonly parts: WriterParts
  private readonly log: LogAppender
  private isForced = false
  /** A base up to this timestamp may be followed by a log that lacks commits. */
  private doubtTs = 0n
  private doubtedBaseTs: bigint | undefined
  private finished: Finished | undefined
  private notBeforeMs = 0
  /** The problem of the last base, if it failed because the database is damaged. */
  private damage: string | undefined
  private damagedAttempts = 0
  private compareAtMs: number
  /** True if the log has a current base whose manifest can be read. */
  private isReadable = false

  constructor(parts: WriterParts, log: LogAppender) {
    this.parts = parts
    this.log = log
    this.compareAtMs = parts.state.nowMs() + compareAfterMs
  }

  /** Returns the base that is complete but not in the log's catalog yet, if there is such a base. Clears `hasNews`. */
  look(): Finished | undefined {
    this.hasNews = false
    return this.finished
  }

  /**
   * Returns the catalog with the finished base added. The oldest bases are dropped if something other than retention
   * has deleted their objects.
   */
  readonly catalogWith = Effect.fnUntraced({ self: this }, function* ({ entry }: Finished) {
    const { archive, state } = this.parts
    const { bases } = this.log
    let first = 0
    for (const base of bases) {
      if (yield* state.retrying("log", isPresent(archive, base), isFinal)) break
      first++
    }
    if (first > 0) {
      this.log.damagedAt = entry.timestamp
      state.emit("gap", `${archive.name} cannot restore its oldest times, because objects were deleted from it`)
    }
    return [...bases.slice(first), { ...entry, ranMs: this.log.ranMs }]
  })

  /**
   * Reads the manifest of the current base, and decides whether a new base must replace it. Call it once, before
   * `maybeStart`. Returns the manifest that has the base's raw keys.
   */
  readonly readCurrentBase = Effect.fnUntraced(
    { self: this },
    function* ({ isRestored }: { readonly isRestored: boolean }) {
      const { archive, endpoint, state } = this.parts
      const base = this.log.currentBase
      if (base === undefined) return undefined
      const read = (folder: string) =>
        state.retrying(
          "log",
          Effect.catchIf(
            readManifest(within(archive, basePrefix(base.timestamp) + folder)),
            isDamage,
            () => Effect.undefined
          ),
          isFinal
        )
      const own = yield* read("")
      if (own === undefined) return undefined
      const copy = base.raw?.at(-1)
      const layer = copy === undefined ? own : yield* read(rawCopyPrefix(copy))
      this.isReadable = layer !== undefined
      const { apiVersion, keyspace } = endpoint.data.form
      const hasOtherForm = own.manifest.apiVersion !== apiVersion || own.manifest.keyspace !== keyspace?.name
      const damaged = yield* state.retrying("log", endpoint.records.get(damagedBaseName(this.log.last.log)), isFinal)
      this.isForced = (isRestored && hasOtherForm) || damaged === String(base.timestamp)
      return layer?.manifest
    }
  )

  /** True if the log continues a base that is not known to be damaged. */
  get hasBase(): boolean {
    return this.isReadable && !this.isForced
  }

  private get isInDoubt(): boolean {
    return (this.log.currentBase?.timestamp ?? this.doubtTs + 1n) <= this.doubtTs
  }

  /** Makes a base after `ts` due. Until then the log continues, because its history is usually whole. */
  doubtUntil(ts: bigint): void {
    this.doubtTs = ts
    this.hasNews = true
  }

  /** Records a doubt in the database, so that the next writer takes the base if this one stops first. */
  readonly saveDoubt = Effect.fnUntraced({ self: this }, function* () {
    const { currentBase, last } = this.log
    if (!this.isInDoubt || currentBase === undefined || currentBase.timestamp === this.doubtedBaseTs) return
    const { endpoint, state } = this.parts
    yield* state.retrying(
      "log",
      endpoint.records.set(damagedBaseName(last.log), String(currentBase.timestamp)),
      isFinal
    )
    this.doubtedBaseTs = currentBase.timestamp
  })

  /** True if a flush need not wait for a new base. */
  get isTrusted(): boolean {
    return this.hasBase && !this.isInDoubt
  }

  /** Replaces the current base, whose files or log cannot be read. */
  force(): void {
    this.parts.state.options.onDoubt?.()
    this.isForced = true
    this.hasNews = true
    this.parts.state.wake()
  }

  /** Fails the flushes while the log needs a base, and the database is too damaged for one. */
  failIfDamaged(flushes: ReadonlyArray<Flush>): void {
    if (this.damage === undefined || this.log.runningBaseTs !== undefined || this.isTrusted) return
    this.parts.state.failFlushes(flushes, this.damage)
  }

  onAnnounced({ entry, manifest }: Finished): void {
    const { archive, state } = this.parts
    this.finished = undefined
    this.log.runningBaseTs = undefined
    this.isForced = false
    this.isReadable = true
    this.damagedAttempts = 0
    this.hasNews ||= this.isInDoubt
    const notes = (manifest.leftOut ?? []).map((text) => `. Left out: ${text.replace(/\.$/, "")}`).join("")
    state.emit(
      "base",
      `a base of ${plural(entry.items, "key")} (${bytesText(entry.bytes)}) is in ${archive.name}${notes}`
    )
  }

  /**
   * Starts a base in the background, if one is due. `ts` must be above the `to` of the last log object. Closing the
   * scope abandons the base.
   */
  maybeStart(ts: bigint): Effect.Effect<void, never, Scope.Scope> {
    const { log } = this
    const need = log.runningBaseTs === undefined ? this.needAt(physicalMsOf(ts)) : undefined
    if (need === undefined) return Effect.void
    log.runningBaseTs = ts
    this.damage = undefined
    const { logBytes, number, rawBytes } = log.last
    const work = this.take(ts, { firstLog: number + 1, logBytes, rawBytes, ...need })
    return Effect.asVoid(Effect.forkScoped(abandonable(work)))
  }

  private needAt(nowMs: number): Need | undefined {
    const { baseLogBytes, currentBase, last } = this.log
    if (nowMs < this.notBeforeMs) return undefined
    if (currentBase === undefined || !this.isTrusted) return {}
    const ageMs = nowMs - physicalMsOf(currentBase.timestamp)
    const grown = last.logBytes - baseLogBytes + (last.rawBytes ?? 0) - (currentBase.rawBytes ?? 0)
    if (ageMs >= baseEveryMsMin && grown > Math.max(logBytesMin, currentBase.bytes)) return {}
    if (ageMs < (this.parts.state.options.baseEveryMs ?? dayMs)) return undefined
    if (grown > 0) return {}
    return nowMs < this.compareAtMs ? undefined : { unlessSameAs: currentBase.content }
  }

  private write(archive: Archive, timestamp: bigint, form: Pick<WriteBaseOptions, "isCompressed"> = {}) {
    const { endpoint, state } = this.parts
    let furthest = { done: 0, atMs: state.nowMs() }
    let activeAtMs = state.nowMs()
    let isSilent = false
    const show = (done: number): void => {
      if (done > furthest.done) furthest = { done, atMs: state.nowMs() }
      activeAtMs = state.nowMs()
      if (isSilent) state.onSuccess("base")
      isSilent = false
    }
    const watch = Effect.gen(function* () {
      activeAtMs = state.nowMs()
      while (state.nowMs() - activeAtMs <= stuckMsMax) {
        yield* Effect.sleep(silenceMsMax / 4)
        if (isSilent || state.nowMs() - activeAtMs < silenceMsMax) continue
        isSilent = true
        state.onFailure("base", `a base makes no progress, because ${archive.name} or the database does not answer`)
      }
      return yield* new BackupError({ message: "it has made no progress for an hour" })
    })
    const work = Effect.gen(function* () {
      const written = yield* writeBase(endpoint, archive, {
        timestamp,
        jobs,
        ...form,
        progress: { show, end: () => {} }
      })
      const manifest = (yield* readManifest(archive))?.manifest
      if (manifest === undefined) return yield* new BackupError({ message: `it was deleted from ${archive.name}` })
      const content = sha256Of(JSON.stringify(manifest.files.map(({ mark: _, ...file }) => file)))
      return { ...written, content, manifest, endTs: yield* endpoint.data.timestamp }
    })
    const attempt = Effect.raceFirst(abandonable(work), watch)
    return state.retrying("base", attempt, (error) => !isOutage(error) || state.nowMs() - furthest.atMs > stuckMsMax)
  }

  private take(
    timestamp: bigint,
    plan: Need & { readonly firstLog: number; readonly logBytes: number; readonly rawBytes: number | undefined }
  ): Effect.Effect<void> {
    const { archive, state } = this.parts
    const { firstLog, logBytes, rawBytes, unlessSameAs } = plan
    const prefix = basePrefix(timestamp)
    const work = Effect.gen({ self: this }, function* () {
      if (
        unlessSameAs !== undefined &&
        (yield* this.write(makeSink(archive.name), timestamp)).content === unlessSameAs
      ) {
        this.compareAtMs = state.nowMs() + dayMs
        this.log.runningBaseTs = undefined
        return
      }
      const written = yield* this.write(within(archive, prefix), timestamp, { isCompressed: true })
      const { bytes, content, endTs, items, manifest, sha256 } = written
      const entry = { timestamp, sha256, content, firstLog, bytes, items, ...(rawBytes !== undefined && { rawBytes }) }
      this.finished = { entry, logBytes, endTs, manifest }
      this.hasNews = true
      state.wake()
    })
    return Effect.catchCause(work, (cause) => {
      if (Cause.hasInterruptsOnly(cause)) return Effect.void
      this.log.runningBaseTs = undefined
      this.onFailure(Cause.squash(cause))
      // Delete the files of the failed base, because repeated attempts would otherwise fill the archive. If that fails
      // too, the cleanup after the next base deletes them.
      const cleanUp = Effect.catch(deleteBase(archive, prefix), ({ message }) =>
        Effect.logDebug(`the files of an unfinished base were not deleted: ${message}`)
      )
      return Effect.andThen(cleanUp, this.endPauseOnDemand())
    })
  }

  private onFailure(error: unknown): void {
    const { archive, state } = this.parts
    const cause = storeDamageIn(error)
    const kept = this.log.bases.length > 0 ? ", and keeps its older ones" : ""
    this.damage = cause && damageProblem(`the backup to ${archive.name} gets no new base${kept}`, cause)
    this.notBeforeMs =
      state.nowMs() + (cause === undefined ? failedPauseMs : damagePauseMs(cause, ++this.damagedAttempts))
    state.onFailure("base", this.damage ?? `the base could not be written: ${messageOf(error)}`)
    if (cause === undefined) return
    // Wake the main loop, whose next round fails the waiting flushes.
    this.hasNews = true
    state.wake()
  }

  /**
   * Ends the backoff after a failed base as soon as a call of a durable database waits. Such a database accepts no
   * write until it has a base.
   */
  private readonly endPauseOnDemand = Effect.fnUntraced({ self: this }, function* () {
    const { state } = this.parts
    const { barrier } = state.options
    if (barrier === undefined || this.hasBase || this.damage !== undefined) return
    const demand = yield* Effect.timeoutOption(barrier.awaitDemand, Math.max(0, this.notBeforeMs - state.nowMs()))
    if (Option.isNone(demand)) return
    this.notBeforeMs = 0
    this.hasNews = true
    state.wake()
  })
}
