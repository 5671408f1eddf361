/** Reads at one timestamp, for snapshots and for transactions. */

import { type kvrpcpb, mapKey, type PairPage, printable, StoreFeature } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { type Block, type BlockSince, blockCommand, blockOf } from "../../backup/blocks.ts"
import { limitOf, rangeOf } from "../../contract/arguments.ts"
import { own } from "../../contract/Bytes.ts"
import { KvError } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { Entry, FoundNow, TxnScanOptions } from "../../contract/options.ts"
import { entriesIn, pageLimitOf, restOf, withEnd } from "../../scan/pages.ts"
import { isKnownToHave, learnAbility } from "../../servers/abilities.ts"
import { Backoff } from "../../time/backoff.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import { refusalOf } from "../contract/txnErrors.ts"
import { type Hold, someKey } from "../history/Holds.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import {
  batchGetCommand,
  commitTsCommand,
  getCommand,
  type ReadPoint,
  reading,
  scanCommand,
  type TxnPageOptions
} from "../requests/commands.ts"
import { type FirstRead, firstBatchGet, firstGet, firstPage, isOffered, sendFirstRead } from "./firstRead.ts"
import { firstKeyOf, type LookedUp, type Lookup, lookedUpIn, lookUpNow, lookupCommand } from "./Lookup.ts"
import {
  asEntries,
  asPages,
  type Counted,
  pagedScan,
  type ReadPage,
  readOf,
  type ScanForm,
  type ScannedPage
} from "./pagedScan.ts"
import type { ReadParts } from "./ReadParts.ts"
import type { Absence, CountRead } from "./ReadSet.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

/** The maximum number of keys in one scan request that returns no values. */
const pageKeys = 2_048
const countLimitMax = 2 ** 32 - 1
/**
 * A read resolves the locks of this many transactions before it tries again, and then twice as many each time. The other
 * locks are usually gone by then, and asking about each would cost two requests.
 */
const firstResolvedTxns = 2

const absent: FoundNow = { value: undefined }
const nothing = (): void => {}

export const ownFound = (found: FoundNow | undefined): FoundNow | undefined =>
  found?.value === undefined ? found : { value: own(found.value) }

export interface ReadOptions {
  /**
   * True if the reads validate earlier reads of a transaction (checkReads.ts), so that the program never sees their
   * results.
   */
  readonly isCheck?: boolean
  readonly isReplicaRead?: boolean
  readonly isStale?: boolean
  /** The start timestamp of the reading transaction. The reads ignore that transaction's locks. */
  readonly ownTs?: bigint | undefined
  /**
   * Called when a read meets locks. If it returns an error, the read fails with that error instead of waiting for the
   * locks.
   */
  readonly giveWay?: ((locks: ReadonlyArray<kvrpcpb.LockInfo>) => KvError | undefined) | undefined
}

interface Attempt<A> {
  readonly errors: ReadonlyArray<kvrpcpb.KeyError>
  readonly result?: A
}

export class SnapshotReads {
  private readonly ts: ReadTimestamp
  private readonly parts: ReadParts
  private readonly clearLocks: ClearLocks
  /** Returns the deadline for a call that begins now. */
  private readonly deadlineMs: () => number
  private readonly isReplicaRead: boolean
  private readonly isStale: boolean
  private readonly isCheck: boolean
  private readonly giveWay: ReadOptions["giveWay"]
  private readonly ignored = new Set<bigint>()
  private readonly committed = new Set<bigint>()
  /** The start key of the last scan. The client has the right to read this key, so `hold` uses it by default. */
  private scanned: Uint8Array = someKey

  constructor(
    parts: ReadParts,
    clearLocks: ClearLocks,
    ts: ReadTimestamp,
    deadlineMs: () => number,
    { giveWay, isCheck = false, isReplicaRead = false, isStale = false, ownTs }: ReadOptions = {}
  ) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.ts = ts
    this.deadlineMs = deadlineMs
    this.isReplicaRead = isReplicaRead
    this.isStale = isStale
    this.isCheck = isCheck && parts.routing.stores.isEmbedded === true
    this.giveWay = giveWay
    if (ownTs !== undefined) this.ignored.add(ownTs)
  }

  get(key: Uint8Array): Effect.Effect<Uint8Array | undefined, KvError> {
    const { codec, runner } = this.parts.routing
    return this.reading(
      (at, deadlineMs) =>
        Effect.map(runner.runUntil(getCommand(codec, key, at), deadlineMs), ({ reply }) => {
          const { error, notFound, value } = reply.value
          if (error !== undefined) return { errors: [error] }
          return { errors: [], result: notFound ? undefined : own(value) }
        }),
      firstGet(key)
    )
  }

  /** Returns the commit timestamp of the key's value, or undefined if the key has no value. */
  commitTsOf(key: Uint8Array): Effect.Effect<bigint | undefined, KvError> {
    const { codec, runner } = this.parts.routing
    return this.reading((at, deadlineMs) =>
      Effect.map(runner.runUntil(commitTsCommand(codec, key, at), deadlineMs), ({ reply }) => {
        const { commitTs, error, notFound } = reply.value
        return error === undefined ? { errors: [], result: notFound ? undefined : commitTs } : { errors: [error] }
      })
    )
  }

  /**
   * A synchronous `get`. Returns undefined if the store is in another process or cannot answer immediately. The caller
   * then uses `get`, which waits or reports the error.
   */
  getNow(key: Uint8Array): FoundNow | undefined {
    return ownFound(this.viewNow(key))
  }

  /** As `getNow`, without a copy. The caller must not change the value. */
  viewNow(key: Uint8Array): FoundNow | undefined {
    const values = this.lookUpNow({ keys: [key] })?.values
    if (values?.length !== 1) return undefined
    return values[0] === undefined ? absent : { value: values[0] }
  }

  /** Runs a KvRead lookup synchronously. Returns undefined in the same cases as `getNow`. */
  lookUpNow(lookup: Lookup): LookedUp | undefined {
    const ts = this.isInProcess && !this.wantsTurn(lookup) ? this.timestampNow() : undefined
    return ts === undefined ? undefined : this.accept(lookup, lookUpNow(this.parts.routing, lookup, this.pointAt(ts)))
  }

  /** Whether the store of the lookup is in another process, and has announced KvRead. */
  maySend(lookup: Lookup): boolean {
    return (
      !this.isInProcess &&
      !this.isReplicaRead &&
      this.parts.routing.runner.offers(firstKeyOf(lookup), StoreFeature.read)
    )
  }

  /**
   * Sends a lookup as a KvRead request. If the snapshot has no timestamp yet and the store can obtain one, the snapshot
   * adopts the store's timestamp.
   */
  send(lookup: Lookup, done: (found: LookedUp | undefined) => void, onFail: (error: KvError) => void): void {
    const { codec, runner } = this.parts.routing
    const send = (): void =>
      runner.send(
        lookupCommand(codec, lookup, this.pointAt(this.ts.known ?? 0n), pageLimitOf(this.parts.routing)),
        this.deadlineMs(),
        {
          onReply: ({ value }, region) => {
            this.ts.setFrom(value)
            done(this.accept(lookup, lookedUpIn(codec, lookup, value, region)))
          },
          onFail
        }
      )
    if (
      this.ts.known !== undefined ||
      (this.ts.mayComeFromStore && !this.ts.isInFirstRead && runner.offers(firstKeyOf(lookup), StoreFeature.timestamp))
    )
      send()
    else this.ts.takeAtOnce(send, (error) => (error === undefined ? done(undefined) : onFail(error)))
  }

  /**
   * Adopts the timestamp of a lookup's result, and returns the result. Returns undefined if another read has set a
   * different timestamp in the meantime.
   */
  protected accept({ page }: Lookup, found: LookedUp | undefined): LookedUp | undefined {
    if (found === undefined || this.ts.set(found.ts) !== found.ts) return undefined
    if (page !== undefined) this.scanned = page.range.start
    return found
  }

  get isInProcess(): boolean {
    return this.parts.isInProcess
  }

  /**
   * Returns the timestamp if it is available without waiting: it is already known, or the scheduler is in this process.
   */
  timestampNow(): bigint | undefined {
    if (this.ts.known === undefined && this.isInProcess) this.ts.takeAtOnce(nothing, nothing)
    return this.ts.known
  }

  /** A promise version of `get`. It needs a fiber only on slow paths, such as when the key is locked. */
  getAsync(key: Uint8Array, deadlineMs?: number): Promise<Uint8Array | undefined> {
    const ts = this.ts.known
    if (ts === undefined) return this.getWithTimestamp(key)
    const { codec, runner } = this.parts.routing
    return runner.promised(
      () => ({
        command: getCommand(codec, key, this.pointAt(ts)),
        timeoutMs: Math.max(1, (deadlineMs ?? this.deadlineMs()) - runner.nowMs())
      }),
      ({ value: { error, notFound, value } }) => {
        if (error !== undefined) return Effect.runPromise(this.get(key), this.parts.routing.runOptions)
        const found = notFound ? undefined : own(value)
        if (!this.parts.kept.needsCheck(this.ts.knownSinceMs)) return found
        return Effect.runPromise(Effect.as(this.checkKept(ts, this.deadlineMs()), found), this.parts.routing.runOptions)
      }
    )
  }

  private getWithTimestamp(key: Uint8Array): Promise<Uint8Array | undefined> {
    const { routing } = this.parts
    return new Promise((resolve, reject) => {
      const again = (): void => resolve(this.getAsync(key))
      const first = firstGet(key)
      if (!this.mayReadFirst(first))
        return this.ts.takeAtOnce(again, (error) =>
          error === undefined ? resolve(Effect.runPromise(this.get(key), routing.runOptions)) : reject(error)
        )
      routing.runner.check()
      const deadlineMs = this.deadlineMs()
      // Keep the deadline, because the first read may have used half of the call's time.
      const read = () => this.getAsync(key, deadlineMs)
      const onDeclined = (): void =>
        resolve(
          this.ts.known === undefined
            ? Effect.runPromise(this.ts.takeUntil(deadlineMs), routing.runOptions).then(read)
            : read()
        )
      sendFirstRead(routing, this.ts, first, deadlineMs, { onResult: resolve, onDeclined })
    })
  }

  private mayReadFirst(read: Lookup): boolean {
    return (
      this.wantsTurn(read) || (this.ts.allowsFirstRead && !this.isReplicaRead && isOffered(this.parts.routing, read))
    )
  }

  private wantsTurn(read: Lookup): boolean {
    return this.ts.turn !== undefined && this.ts.allowsFirstRead && this.ts.turn.ask(read).turn !== undefined
  }

  private pointAt(ts: bigint): ReadPoint {
    const { committed, ignored, isCheck, isReplicaRead, isStale } = this
    return {
      ts,
      ignored,
      committed,
      isCheck,
      isReplicaRead,
      isStale,
      isStaleOnce: isStale && !isKnownToHave(this.parts.routing, "staleReadsAtLeader")
    }
  }

  private checkKept(ts: bigint, deadlineMs: number): Effect.Effect<void, KvError> {
    return this.parts.kept.check(ts, this.ts.knownSinceMs, deadlineMs)
  }

  /** Reads several keys. The result has the values that exist, indexed by `mapKey`. */
  batchGet(items: ReadonlyArray<KeyItem>): Effect.Effect<ReadonlyMap<string, Uint8Array>, KvError> {
    const { codec } = this.parts.routing
    const found = new Map<string, Uint8Array>()
    let left = items
    const first = firstBatchGet(items, found, (rest) => {
      left = rest
    })
    return this.reading((at, deadlineMs) => {
      const errors: Array<kvrpcpb.KeyError> = []
      const locked: Array<KeyItem> = []
      const asked = this.parts.each(
        left,
        deadlineMs,
        (group) => batchGetCommand(codec, group, at, pageLimitOf(this.parts.routing)),
        ({ value: { error, pairs } }, taken) => {
          // TiKV refuses the whole batch if one of its keys is being committed, so all keys must be read again.
          if (error?.locked !== undefined) {
            errors.push(error)
            locked.push(...taken)
            return undefined
          }
          if (error !== undefined) return refusalOf(error)
          for (const pair of pairs) {
            if (pair.error === undefined) found.set(mapKey(codec.decodeKey(pair.key)), own(pair.value))
            else {
              errors.push(pair.error)
              if (pair.error.locked !== undefined) locked.push({ key: codec.decodeKey(pair.error.locked.key) })
            }
          }
          return undefined
        },
        { shrink: true, cutOf: ({ value }) => value.cut }
      )
      return Effect.map(asked, () => {
        left = locked
        return { errors, result: found }
      })
    }, first)
  }

  hold(key?: Uint8Array): Hold {
    return this.parts.holds.hold(() =>
      this.ts.held === undefined ? undefined : { ts: this.ts.held, key: key ?? this.scanned }
    )
  }

  /**
   * Scans a range. If `writes` is given, the transaction's buffered writes are merged into the result. Otherwise, a
   * scan of several pages protects its timestamp from garbage collection.
   */
  scan(options: TxnScanOptions, writes?: BufferView): Stream.Stream<Entry, KvError> {
    return this.scanAs(asEntries, options, writes)
  }

  /** Like `scan`, but returns pages instead of one object per entry. No page is empty. */
  scanPages(options: TxnScanOptions, writes?: BufferView): Stream.Stream<PairPage, KvError> {
    return this.scanAs(asPages, options, writes)
  }

  private scanAs<A>(
    form: ScanForm<A>,
    options: TxnScanOptions,
    writes: BufferView | undefined
  ): Stream.Stream<A, KvError> {
    return Stream.unwrap(
      this.parts.routing.runner.started(() => {
        const limit = limitOf(options.limit)
        const range = rangeOf(options)
        const { keysOnly = false, reverse = false } = options
        if (range !== undefined && range.start.length > 0) this.scanned = range.start
        return pagedScan(
          form,
          { range, limit, keysOnly, reverse, writes },
          {
            routing: this.parts.routing,
            page: (part, size) => this.page(part, { limit: size, reverse, keysOnly }),
            hold: () => this.hold(),
            onPage: this.onPage?.bind(this),
            scanStep: this.scanStep?.bind(this)
          }
        )
      })
    )
  }

  /**
   * Counts up to `limit` keys from the start of the range, or from its end with `reverse`. Current ReefKV stores count
   * the keys themselves, one part of the range per request. TiKV and older ReefKV stores return the keys, and the
   * client counts them.
   */
  count(whole: Range, limit: number, reverse: boolean): Effect.Effect<Counted, KvError> {
    let hold: Hold | undefined
    const counting = Effect.gen({ self: this }, function* () {
      const storesCount = yield* learnAbility(this.parts.routing, "countedScans", this.deadlineMs())
      if (whole.start.length > 0) this.scanned = whole.start
      let count = 0
      let rest: Range | undefined = whole
      while (rest !== undefined && count < limit) {
        if (rest !== whole) hold ??= this.hold()
        const range: Range = rest
        const left = limit - count
        const countLimit = storesCount ? Math.min(left, countLimitMax) : 0
        // A validating read asks TiKV for a full page, because TiKV counts locks against the limit. If each validation
        // saw only the first lock, concurrent transactions would abort one after the other.
        const keys = this.giveWay === undefined || storesCount ? Math.min(left, pageKeys) : pageKeys
        const step = Effect.map(this.page(range, { limit: keys, reverse, keysOnly: true, countLimit }), (page) => {
          this.onCount?.({ range: readOf(range, page.rest, reverse), scanStart: whole.start, count: page.count })
          return page
        })
        const page: ReadPage = yield* this.scanStep?.(step) ?? step
        count += page.count
        rest = page.rest
      }
      return { count, rest }
    })
    return Effect.ensuring(
      counting,
      Effect.sync(() => hold?.release())
    )
  }

  /**
   * Returns the first keys of a range, without recording them in a read set. The result includes all expiry entries
   * that the client has the right to read.
   */
  peekKeys(whole: Range, limit: number, writes?: BufferView): Effect.Effect<ReadonlyArray<Uint8Array>, KvError> {
    return Effect.gen({ self: this }, function* () {
      const showsReadable = yield* learnAbility(this.parts.routing, "readableScans", this.deadlineMs())
      const keys: Array<Uint8Array> = []
      for (let rest: Range | undefined = whole; rest !== undefined && keys.length < limit;) {
        const options = { limit: Math.min(limit - keys.length, pageKeys), reverse: false, keysOnly: true }
        const page: ReadPage = yield* this.page(rest, { ...options, showsReadable })
        const merging = { ...options, limit: limit - keys.length }
        const stored = page.entries.copies()
        const entries = writes?.merge(stored, readOf(rest, page.rest, false), merging) ?? stored
        for (const [key] of entries) keys.push(key)
        rest = page.rest
      }
      return keys
    })
  }

  /** Does nothing here. RecordedReads overrides this method to add the absence to its read set. */
  relyOn(_name: string, _absence: Absence): void {}

  /**
   * Hooks for RecordedReads. `scanStep` wraps the read of each page. `onPage` and `onCount` report the result before
   * the caller gets it.
   */
  protected scanStep?<A>(step: Effect.Effect<A, KvError>): Effect.Effect<A, KvError>
  protected onPage?(page: ScannedPage): void
  protected onCount?(read: CountRead): void

  block(range: Range, since: BlockSince | undefined): Effect.Effect<Block, KvError> {
    const { codec, runner } = this.parts.routing
    return this.reading((at, deadlineMs) => {
      const command = blockCommand(codec, range, { isRaw: false, ts: at.ts }, since, (region) => reading(region, at))
      return Effect.map(runner.runUntil(command, deadlineMs), ({ region, reply: { value } }) => {
        const { errors } = value
        return errors.length > 0 ? { errors } : { errors, result: blockOf(codec, range, region, value) }
      })
    })
  }

  /**
   * Reads one page from the start of the range, or from its end with `reverse`. The page ends before the first locked
   * key.
   */
  private page(range: Range, options: TxnPageOptions): Effect.Effect<ReadPage, KvError> {
    const { routing } = this.parts
    const { codec, runner } = routing
    const ask = (at: ReadPoint, deadlineMs: number) =>
      withEnd(routing, range, options.reverse, deadlineMs, (asked) =>
        runner.runUntil(scanCommand(codec, asked, at, options, pageLimitOf(routing)), deadlineMs)
      )
    return this.reading(
      (at, deadlineMs) =>
        Effect.flatMap(ask(at, deadlineMs), ({ region, reply }): Effect.Effect<Attempt<ReadPage>, KvError> => {
          const { counted, cut, error } = reply.value
          if (error !== undefined) return Effect.succeed({ errors: [error] })
          const entries = entriesIn(codec, reply.value)
          if (entries instanceof KvError) return Effect.fail(entries)
          const isFull = cut !== undefined && !entries.endsAtError
          const isCut = isFull || entries.endsAtError || (counted?.isCut ?? entries.length >= options.limit)
          const last =
            counted?.isCut === true ? own(codec.decodeKey(counted.lastKey)) : entries.copyOfKey(entries.length - 1)
          // The first pair is locked. Return the lock errors, so that the locks are resolved and the page is read
          // again.
          if (isCut && last === undefined)
            return Effect.succeed({ errors: reply.value.pairs.flatMap((pair) => pair.error ?? []) })
          const rest = restOf(range, region, isCut ? last : undefined, options.reverse)
          return Effect.succeed({
            errors: [],
            result: { entries, count: counted?.count ?? entries.length, rest, isFull }
          })
        }),
      firstPage(range, options)
    )
  }

  /**
   * Retries a read until it has a result. Between attempts it resolves the locks that blocked the read, and backs off
   * if a lock is still held.
   */
  private reading<A>(
    read: (at: ReadPoint, deadlineMs: number) => Effect.Effect<Attempt<A>, KvError>,
    first?: FirstRead<A>
  ): Effect.Effect<A, KvError> {
    const { clearLocks, committed, ignored, parts } = this
    const deadlineMs = this.deadlineMs()
    const ordinary = Effect.flatMap(this.ts.take, (ts) => {
      const backoff = new Backoff()
      let resolvedTxns = firstResolvedTxns
      const attempt: Effect.Effect<A, KvError> = Effect.flatMap(
        // Call `read` anew for each attempt, because each call collects its own errors.
        Effect.suspend(() => {
          const answer = read(this.pointAt(ts), deadlineMs)
          return isKnownToHave(parts.routing, "protectedHistory")
            ? answer
            : Effect.tap(answer, () => this.checkKept(ts, deadlineMs))
        }),
        (found) => {
          // An attempt without errors has succeeded, even if its result is undefined.
          if (found.errors.length === 0) return Effect.succeed(found.result as A)
          const other = found.errors.find(({ locked }) => locked === undefined)
          if (other !== undefined) return Effect.fail(refusalOf(other))
          const locks = found.errors.flatMap(({ locked }) => locked ?? [])
          const conflict = this.giveWay?.(locks)
          if (conflict !== undefined) return Effect.fail(conflict)
          const byTxn = [...Map.groupBy(locks, ({ lockVersion }) => lockVersion).values()]
          const first = byTxn.slice(0, resolvedTxns).flat()
          if (byTxn.length > resolvedTxns) resolvedTxns *= 2
          return Effect.flatMap(clearLocks(first, ts, deadlineMs), (cleared) => {
            for (const startTs of cleared.ignored) ignored.add(startTs)
            for (const startTs of cleared.committed) committed.add(startTs)
            const { hasWaited, held } = cleared
            return held === undefined || hasWaited
              ? attempt
              : Effect.andThen(
                  parts.pause(backoff, deadlineMs, () => stillLocked(held)),
                  attempt
                )
          })
        }
      )
      return attempt
    })
    if (first === undefined || !this.ts.allowsFirstRead) return ordinary
    return Effect.callback((resume) => {
      if (!this.mayReadFirst(first)) return resume(ordinary)
      const cancel = sendFirstRead(parts.routing, this.ts, first, deadlineMs, {
        onResult: (result) => resume(Effect.succeed(result)),
        onDeclined: () => resume(Effect.andThen(this.ts.takeUntil(deadlineMs), ordinary))
      })
      return Effect.sync(cancel)
    })
  }
}

const stillLocked = ({ key, lockVersion }: kvrpcpb.LockInfo): KvError =>
  new KvError({
    reason: "deadline",
    message: `transaction: timed out while ${printable(key)} was locked by transaction ${lockVersion}`
  })
