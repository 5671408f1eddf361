/**
 * Looks up regions that are missing from the cache at the scheduler. Lookups wait in a queue. When a lookup leaves the
 * queue, it checks the cache again, and the lookups that still miss are combined into one request. So no region is
 * requested twice.
 *
 * `done` is called exactly once for each lookup, normally later, with the region or the scheduler's error. It gets
 * undefined if the scheduler has no such region, or only an outdated version of it. The caller should then ask again
 * later.
 *
 * If the scheduler does not answer soon, lookups fall back to the regions that the cache has dropped after an error.
 */
import {
  compareBytes,
  EMPTY,
  isMemcomparable,
  type KeyCodec,
  nextKey,
  type RegionId,
  roundedRegion
} from "@reefkv/wire"
import { type Clock, Effect, type Fiber, Result } from "effect"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import { serversOf } from "../contract/Servers.ts"
import type { VersionSearch } from "../keyForm/KeyForm.ts"
import { cutAtRawKey } from "../keyForm/refusals.ts"
import type { PdClient, RegionInfo } from "../pd/PdClient.ts"
import type { Defer } from "../time/Defer.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import type { CachedRegion, RegionCache } from "./RegionCache.ts"

/** The maximum number of concurrent requests to the scheduler. */
const ASKED_MAX = 8
/** The maximum number of keys in one request. */
const BATCH_MAX = 128
/** The maximum total size of the keys in one request. A single key may exceed it. */
const BATCH_BYTES_MAX = 1024 * 1024
/** The timeout of one request; the caller may try again. */
export const ASK_MS = 5_000
/** How long lookups wait for the scheduler before dropped regions are used again. */
const PATIENCE_MS = 500
/**
 * The key with which the last region is looked up. It is greater than any normal split key. If a region starts after
 * it, the search continues from the region that was found.
 */
const HIGH_KEY = new Uint8Array(64).fill(0xff)

export type Located = Result.Result<CachedRegion | undefined, KvError>

const closedAnswer = (): Located => Result.fail(new KvError({ reason: "closed", message: "the client is closed" }))

interface Question {
  readonly key: Uint8Array
  /**
   * If true, the lookup finds the region that contains the keys just below `key`, instead of the region of `key`
   * itself.
   */
  readonly before: boolean
  readonly done: (located: Located) => void
}

export type RefusalOfLookUps = (asked: ReadonlyArray<{ readonly key: Uint8Array }>) => KvError | undefined

export interface LocatorOptions {
  readonly pd: PdClient
  readonly cache: RegionCache
  readonly codec: KeyCodec
  readonly clock: Clock.Clock
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  readonly defer: Defer
  /** The detection of the API version. Lookups wait for it, because it may change the codec. */
  readonly search?: VersionSearch | undefined
  /** Returns an error if lookups of these keys must fail. It is called once the API version is known. */
  readonly refusal?: RefusalOfLookUps | undefined
}

export class Locator {
  private readonly options: LocatorOptions
  private waiting: Array<Question> = []
  private readonly asked = new Set<Array<Question>>()
  /** The ids of the regions for which a `refresh` is in progress. */
  private readonly refreshing = new Set<RegionId>()
  private isPatient = false
  /** The number of requests that the scheduler has answered. */
  private answers = 0
  private closed = false

  constructor(options: LocatorOptions) {
    this.options = options
  }

  /** The number of lookups that have no result yet. */
  get openQuestions(): number {
    let open = this.waiting.length
    for (const batch of this.asked) open += batch.length
    return open
  }

  /** Describes what open lookups are waiting for, for timeout errors. */
  get waitsFor(): string {
    return this.options.search?.waitsFor() ?? "the scheduler has not named the region yet"
  }

  /** Fails all open lookups, and all later ones, with `closed`. */
  close(): void {
    this.closed = true
    const open = [...this.waiting, ...[...this.asked].flat()]
    this.waiting = []
    this.asked.clear()
    for (const question of open) question.done(closedAnswer())
  }

  locate(key: Uint8Array, before: boolean, done: (located: Located) => void): void {
    if (this.closed) {
      done(closedAnswer())
      return
    }
    this.waiting.push({ key, before, done })
    // Wait until the end of the event-loop tick, so that all its misses are combined.
    if (this.waiting.length === 1) this.options.defer(() => this.pump())
    if (!this.isPatient && this.options.cache.canRestore) this.restoreLater()
  }

  /**
   * Restores the dropped regions if the scheduler answers nothing for `PATIENCE_MS`. All lookups share this timer.
   * Their requests stay open, so that a late response still updates the cache.
   */
  private restoreLater(): void {
    const { cache, fork } = this.options
    const { answers } = this
    this.isPatient = true
    const look = Effect.sync(() => {
      this.isPatient = false
      if (this.openQuestions === 0 || !cache.canRestore) return
      if (this.answers !== answers) return this.restoreLater()
      cache.restore()
      const found: Array<readonly [Question, CachedRegion]> = []
      for (const questions of [this.waiting, ...this.asked]) {
        for (const question of questions.splice(0)) {
          const region = this.lookup(question)
          if (region === undefined) questions.push(question)
          else found.push([question, region])
        }
      }
      for (const [{ done }, region] of found) done(Result.succeed(region))
    })
    fork(Effect.andThen(Effect.sleep(PATIENCE_MS), look))
  }

  /**
   * Asks the scheduler for a region that is already cached, so that the cache learns of a new leader. If the request
   * fails, or too many refreshes are in progress, nothing happens, and the caller may try again.
   */
  refresh({ id, start }: CachedRegion): void {
    if (this.closed || this.refreshing.has(id) || this.refreshing.size >= ASKED_MAX) return
    this.refreshing.add(id)
    const asked = this.askOne(start, monotonicMs(this.options.clock) + ASK_MS)
    this.options.fork(Effect.map(Effect.result(asked), () => void this.refreshing.delete(id)))
  }

  /**
   * Returns up to `count` region bounds inside a range, in scan order. They come from the cache. For an ascending scan,
   * missing regions are first fetched with one request. If that fails, fewer bounds are returned.
   */
  boundsIn(range: Range, count: number, reverse: boolean): Effect.Effect<ReadonlyArray<Uint8Array>> {
    const { cache, clock, codec, pd } = this.options
    const cached = () => {
      const bounds: Array<Uint8Array> = []
      for (let at = reverse ? range.end : range.start; bounds.length < count; bounds.push(at)) {
        const region = reverse ? cache.locateBefore(at) : cache.locate(at)
        if (region === undefined) return { bounds, missing: at }
        at = reverse ? region.start : region.end
        const isInside = reverse
          ? compareBytes(at, range.start) > 0
          : range.end.length === 0 || compareBytes(at, range.end) < 0
        if (at.length === 0 || !isInside) break
      }
      return { bounds, missing: undefined }
    }
    return Effect.suspend(() => {
      const { bounds, missing } = cached()
      if (missing === undefined || reverse || this.closed) return Effect.succeed(bounds)
      const asked = pd.scanRegions(
        codec.encodeRegionRange({ start: missing, end: range.end }),
        BATCH_MAX,
        monotonicMs(clock) + PATIENCE_MS
      )
      return Effect.map(Effect.ignore(Effect.flatMap(asked, (found) => this.take(found))), () => cached().bounds)
    })
  }

  private pump(): void {
    while (this.asked.size < ASKED_MAX && this.waiting.length > 0) {
      const batch: Array<Question> = []
      const later: Array<Question> = []
      let bytes = 0
      let at = 0
      // Stop once the batch is full. Otherwise a call with keys in many regions would check all its keys against the
      // cache again for each batch.
      for (; at < this.waiting.length && batch.length < BATCH_MAX; at++) {
        const question = this.waiting[at]!
        const hit = this.lookup(question)
        if (hit !== undefined) question.done(Result.succeed(hit))
        else if (
          batch.length === 0 ||
          (bytes + question.key.length <= BATCH_BYTES_MAX && !question.before && !batch[0]?.before)
        ) {
          batch.push(question)
          bytes += question.key.length
        } else later.push(question)
      }
      this.waiting = later.concat(this.waiting.slice(at))
      if (batch.length === 0) return
      this.asked.add(batch)
      this.options.fork(
        Effect.map(Effect.result(this.ask([...batch])), (asked) => {
          if (!this.asked.delete(batch)) return
          if (Result.isSuccess(asked)) this.answers++
          for (const question of batch) {
            const region = this.lookup(question)
            question.done(
              region === undefined && Result.isFailure(asked) ? Result.fail(asked.failure) : Result.succeed(region)
            )
          }
          this.pump()
        })
      )
    }
  }

  private lookup({ before, key }: Question): CachedRegion | undefined {
    return before ? this.options.cache.locateBefore(key) : this.options.cache.locate(key)
  }

  private ask(batch: ReadonlyArray<Question>): Effect.Effect<void, KvError> {
    const { clock, refusal, search } = this.options
    const askNow = () => refusal?.(batch) ?? this.askFor(batch, monotonicMs(clock) + ASK_MS)
    return search === undefined ? askNow() : Effect.flatMap(search.finish(monotonicMs(clock) + ASK_MS), askNow)
  }

  private askFor(batch: ReadonlyArray<Question>, deadlineMs: number): Effect.Effect<void, KvError> {
    const [first] = batch
    if (first === undefined) return Effect.void
    if (first.before) return this.askBefore(first.key, deadlineMs)
    return batch.length === 1 ? this.askOne(first.key, deadlineMs) : this.askMany(batch, deadlineMs)
  }

  private askOne(key: Uint8Array, deadlineMs: number): Effect.Effect<void, KvError> {
    const { codec, pd } = this.options
    return Effect.flatMap(pd.region(codec.encodeRegionKey(key), deadlineMs), (info) => this.take([info]))
  }

  private askMany(batch: ReadonlyArray<Question>, deadlineMs: number): Effect.Effect<void, KvError> {
    const { codec, pd } = this.options
    const keys = batch.map((question) => codec.encodeRegionKey(question.key)).sort(compareBytes)
    const ranges = keys
      .filter((key, i) => i === 0 || compareBytes(key, keys[i - 1] as Uint8Array) !== 0)
      .map((key) => ({ start: key, end: nextKey(key) }))
    return Effect.flatMap(pd.batchScanRegions(ranges, ranges.length, deadlineMs), (found) => this.take(found))
  }

  private askBefore(bound: Uint8Array, deadlineMs: number): Effect.Effect<void, KvError> {
    const { codec, pd } = this.options
    const high =
      bound.length === 0 ? codec.encodeRegionRange({ start: EMPTY, end: EMPTY }).end : codec.encodeRegionKey(bound)
    const self = this
    return Effect.gen(function* () {
      let key = high.length === 0 ? HIGH_KEY : high
      for (;;) {
        const info = yield* pd.region(key, deadlineMs)
        yield* self.take([info])
        if (info === undefined) return
        // The search has to continue up to the last region only if there is no upper bound.
        if (high.length > 0 || info.region.endKey.length === 0) break
        key = info.region.endKey
      }
      for (key = high; key.length > 0 && self.options.cache.locateBefore(bound) === undefined;) {
        const info = yield* pd.previousRegion(key, deadlineMs)
        yield* self.take([info])
        // With API version dual, skip over regions that cannot contain any transactional key.
        if (info === undefined || codec.api !== "DUAL" || roundedRegion(info.region) !== undefined) return
        key = info.region.startKey
      }
    })
  }

  /**
   * Adds the regions to the cache. Fails if the codec cannot decode a region's bounds, because asking again would not
   * help.
   */
  private take(found: ReadonlyArray<RegionInfo | undefined>): Effect.Effect<void, KvError> {
    const { cache, codec } = this.options
    const isV2 = codec.api === "V2"
    let refusal: KvError | undefined
    for (const info of found) {
      if (info === undefined || cache.insert(info.region, info.leader) !== undefined) continue
      if (codec.api === "DUAL" || (!isV2 && codec.mode === "raw")) continue
      const { endKey, id, startKey } = info.region
      const plain = [startKey, endKey].find((bound) => bound.length > 0 && !isMemcomparable(bound))
      if (plain !== undefined) refusal ??= cutAtRawKey(id, plain, isV2, serversOf(this.options).known())
    }
    return refusal ?? Effect.void
  }
}
