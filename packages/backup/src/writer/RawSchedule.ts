/**
 * Decides when to look for changes of raw keys (RawChanges.ts), and hands them to the writer's main loop. Passes run in
 * the background, so that a long comparison delays no commit.
 *
 * Invariant: the archive has every raw write that was acknowledged before the timestamp `sentTs`. Only a pass over all
 * regions advances it, and a flush waits for that.
 *
 * Between flushes, the commit feed says which regions have had raw writes. A region of which it says nothing is
 * *silent*, and is polled: with API version V2, and on TiKV.
 */
import type { CommitFeed } from "@reefkv/client"
import { backupIntervalMs } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import type { Manifest } from "../base/Manifest.ts"
import { damageProblem, storeDamageIn } from "../endpoint/storeDamage.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry, RawBlock } from "../log/LogObject.ts"
import { abandonable } from "./abandonable.ts"
import { type LogAppender, objectBytesMax, type WriterParts } from "./LogAppender.ts"
import { RawChanges, type RawOutput } from "./RawChanges.ts"
import { isFinal } from "./WriterError.ts"

/** The interval at which silent regions are polled while the database has no raw keys. */
const emptyPollMs = 15_000
/** Polling pauses this many times as long as it has worked, because on TiKV it scans all raw keys. */
const pausePerWork = 20
/** The interval at which the marks are saved without a flush. */
const saveEveryMs = 60_000
/** A pass fails when a region changes at a bad moment, so only a repeated failure is reported. */
const quietFailuresMax = 1

export class RawSchedule {
  /** True if the main loop must run a round: blocks wait for the log, or a pass that a flush awaits has ended. */
  hasNews = false
  private readonly parts: WriterParts
  private readonly log: LogAppender
  private readonly feed: CommitFeed
  private readonly onDamagedArchive: () => void
  /** Undefined until the log has a base, and for a database that cannot have raw keys. */
  private changes: RawChanges | undefined
  private sentTs = 0n
  private blocks: Array<RawBlock> = []
  /** The timestamp of the first round after the waiting blocks were read. No earlier time may be restored with them. */
  private readTs: bigint | undefined
  private isDraining = false
  private isRunning = false
  private needsAll = true
  /** True from the start of a pass that may find changes until its success. A flush's pass normally finds none. */
  private expectsChanges = false
  private hasSilent = false
  private failures = 0
  private beganMs = Number.NEGATIVE_INFINITY
  private pollAtMs = 0
  private savedMs = Number.NEGATIVE_INFINITY
  /** That of the newest base. A pass notices by it that its base was replaced. */
  private manifest: Manifest | undefined

  constructor(parts: WriterParts, log: LogAppender, feed: CommitFeed, onDamagedArchive: () => void) {
    this.parts = parts
    this.log = log
    this.feed = feed
    this.onDamagedArchive = onDamagedArchive
  }

  private get data() {
    return this.parts.endpoint.data.kinds.find(({ kind }) => kind === "raw")
  }

  /** True if the archive has all raw writes that were acknowledged before `ts`. */
  hasSent(ts: bigint): boolean {
    return this.data === undefined || this.sentTs >= ts
  }

  /**
   * True if the archive has every raw write so far, even without a pass over all regions. Ask when the feed has reached
   * a timestamp, because by then it has reported the regions of all earlier raw writes.
   */
  get isCurrent(): boolean {
    if (this.data === undefined) return true
    const isOwed = this.needsAll || this.expectsChanges || this.blocks.length > 0
    return !isOwed && this.feed.rawWrites.regions.size === 0 && this.changes?.regions.some(this.isSilent) === false
  }

  /** False if only a flush can show that the archive has every raw write. */
  get canBeCurrent(): boolean {
    return !this.hasSilent
  }

  /** Call it with the current base at the start, and with each new base. */
  readonly onBase = Effect.fnUntraced({ self: this }, function* (base: BaseEntry, manifest: Manifest) {
    const { data } = this
    if (data === undefined) return
    this.manifest = manifest
    this.needsAll = true
    this.sentTs = 0n
    this.savedMs = Number.NEGATIVE_INFINITY
    if (this.changes !== undefined) return this.changes.onBase(manifest)
    const changes = new RawChanges(this.parts, this.log, data)
    yield* this.parts.state.retrying("log", changes.begin(base, manifest), isFinal)
    this.changes = changes
  })

  /** The time until a pass is due. It is infinite if nothing is to do, or while a pass runs. */
  get dueInMs(): number {
    const { changes, feed } = this
    const { state } = this.parts
    const isWritten = feed.rawWrites.regions.size > 0
    if (changes === undefined) return Number.POSITIVE_INFINITY
    if (isWritten && changes.hasKeys) state.rawBehindSinceMs ??= state.nowMs()
    if (this.isRunning) return Number.POSITIVE_INFINITY
    if (this.needsAll || this.isFlushWaiting) return 0
    const writtenAtMs = this.beganMs + (state.options.intervalMs ?? backupIntervalMs.default)
    const atMs = Math.min(
      isWritten ? writtenAtMs : Number.POSITIVE_INFINITY,
      this.hasSilent ? this.pollAtMs : Number.POSITIVE_INFINITY
    )
    return atMs - state.monotonicMs()
  }

  private get isFlushWaiting(): boolean {
    return [...this.parts.state.flushes].some(({ ts }) => ts !== undefined && ts > this.sentTs)
  }

  /** A directory of the first release has its raw keys in a second store, which the feed does not follow. */
  private readonly isSilent = (region: number): boolean => {
    const { data, noun } = this.parts.endpoint
    return (noun === "database" && data.families.length > 0) || !this.feed.rawWrites.reporting.has(region)
  }

  /** Call it before a round takes its timestamp. Returns true if blocks are ready for that round. */
  look(): boolean {
    this.hasNews = false
    return this.isDraining
  }

  /** Starts a pass if one is due. `hasBlocks` is the result of `look`. Closing the scope abandons the pass. */
  onRound(ts: bigint, hasBlocks: boolean, base: BaseEntry | undefined): Effect.Effect<void, never, Scope.Scope> {
    if (hasBlocks) this.readTs ??= ts
    const { changes } = this
    this.hasSilent = changes?.regions.some(this.isSilent) === true
    if (this.dueInMs > 0 || changes === undefined) return Effect.void
    this.isRunning = true
    return Effect.asVoid(Effect.forkScoped(abandonable(this.run(changes, ts, base))))
  }

  /** Returns the blocks for a log object that ends at `untilTs`. Call `onAppended` once the log has them. */
  blocksUntil(untilTs: bigint): ReadonlyArray<RawBlock> {
    return this.readTs !== undefined && this.readTs <= untilTs ? this.blocks : []
  }

  onAppended(): void {
    this.blocks = []
    this.readTs = undefined
    this.isDraining = false
    this.parts.state.wake()
  }

  private announce(): void {
    this.hasNews = true
    this.parts.state.wake()
  }

  private readonly drain = Effect.suspend(() => {
    if (this.blocks.length === 0) return Effect.void
    this.isDraining = true
    this.announce()
    return this.parts.state.waitUntil(() => !this.isDraining, Number.POSITIVE_INFINITY)
  })

  private readonly run = Effect.fnUntraced(
    { self: this },
    function* (changes: RawChanges, ts: bigint, base: BaseEntry | undefined) {
      const { state } = this.parts
      const { manifest } = this
      const hasNewBase = (): boolean => this.manifest !== manifest
      // Wait for the base that replaces a damaged one.
      if (base === undefined) return yield* state.waitUntil(hasNewBase, Number.POSITIVE_INFINITY)
      const { intervalMs = backupIntervalMs.default } = state.options
      const [beganMs, beganAtMs] = [state.monotonicMs(), state.nowMs()]
      const isAll = this.needsAll || this.isFlushWaiting
      const polls = isAll || beganMs >= this.pollAtMs
      const written = new Set(this.feed.rawWrites.regions)
      this.feed.rawWrites.regions.clear()
      this.expectsChanges ||= this.needsAll || written.size > 0
      this.needsAll = false
      if (polls || written.size > 0) this.beganMs = beganMs
      let [bytes, waitedMs] = [0, 0]
      const drain = Effect.gen({ self: this }, function* () {
        const fromMs = state.monotonicMs()
        yield* this.drain
        waitedMs += state.monotonicMs() - fromMs
        bytes = 0
      })
      const add: RawOutput["add"] = (block) =>
        Effect.suspend(() => {
          state.rawBehindSinceMs ??= beganAtMs
          state.options.onDoubt?.()
          this.blocks.push(block)
          bytes += block.items.length
          return bytes < objectBytesMax / 2 ? Effect.void : drain
        })
      const isWanted = (region: number): boolean => isAll || written.has(region) || (polls && this.isSilent(region))
      const work = Effect.gen({ self: this }, function* () {
        yield* changes.pass(base, isWanted, { add, drain })
        if (hasNewBase()) return
        // The first raw keys are saved at once. Without any marks, the next writer would compare all keys.
        if (changes.hasKeys && (this.isFlushWaiting || beganMs - this.savedMs >= saveEveryMs)) {
          yield* changes.save(base)
          this.savedMs = beganMs
        }
        if (isAll && !hasNewBase()) this.sentTs = ts
      })
      const result = yield* Effect.result(work)
      if (hasNewBase() && this.manifest !== undefined) changes.onBase(this.manifest)
      if (result._tag === "Failure") return yield* Effect.andThen(drain, this.onFailure(result.failure, beganAtMs))
      this.failures = 0
      this.expectsChanges = false
      this.hasSilent = changes.regions.some(this.isSilent)
      state.rawBehindSinceMs = this.feed.rawWrites.regions.size > 0 && changes.hasKeys ? beganAtMs : undefined
      state.onSuccess("raw")
      const pauseMs = pausePerWork * (state.monotonicMs() - beganMs - waitedMs)
      if (polls) this.pollAtMs = beganMs + Math.max(intervalMs, pauseMs, changes.hasKeys ? 0 : emptyPollMs)
    },
    (run) =>
      Effect.map(run, () => {
        this.isRunning = false
        this.hasNews ||= this.parts.state.flushes.size > 0
        this.parts.state.wake()
      })
  )

  private onFailure(error: Effect.Error<ReturnType<RawChanges["pass"]>>, beganAtMs: number): Effect.Effect<void> {
    const { archive, state } = this.parts
    this.needsAll = true
    this.failures++
    const damage = storeDamageIn(error)
    if (damage !== undefined) {
      const problem = damageProblem(`the backup to ${archive.name} cannot read the raw keys`, damage)
      state.rawBehindSinceMs ??= beganAtMs
      return state.onDamage("raw", problem, this.failures)
    }
    if (error._tag !== "KvError" && isDamage(error) && this.failures > quietFailuresMax) this.onDamagedArchive()
    if (this.failures > quietFailuresMax) {
      state.rawBehindSinceMs ??= beganAtMs
      state.onFailure("raw", `the changes of raw keys could not be found: ${error.message}`)
    }
    return state.pause(this.failures)
  }
}
