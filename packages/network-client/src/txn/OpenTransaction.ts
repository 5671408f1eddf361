/**
 * One attempt of a transaction, from its start until it commits or is given up.
 *
 *   open ── reads, writes into the buffer, locks ──▶ ended ──▶ commit (commit.ts), or the locks are removed
 *     └── the time is over, an abort, or a close ──▶ abandoned: the locks are removed, and the call fails at once
 *
 * The first key that is locked is the primary key. While the transaction holds locks, it sends heartbeats to it, so that they
 * do not expire.
 */
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect, type Fiber, Stream } from "effect"
import { countOf, keyItems, rangeOf } from "../contract/arguments.ts"
import { type Bytes, checkedKey, checkedValue, own, toKey } from "../contract/Bytes.ts"
import { KvError, nothingWritten } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import type { Isolation, TxnScanOptions } from "../contract/options.ts"
import { Backoff } from "../time/backoff.ts"
import type { ClearLocks } from "./clearLocks.ts"
import { heartBeatCommand, pessimisticLockCommand, unlockCommand, type Writing } from "./commands.ts"
import { DirectReads, directReads, type HasDirectReads } from "./DirectReads.ts"
import { type Held, type Holder, holdEveryMs, someKey } from "./Holds.ts"
import type { Nesting, Run } from "./Nesting.ts"
import { ReadSet } from "./ReadSet.ts"
import { ReadTimestamp } from "./ReadTimestamp.ts"
import { RecordedReads } from "./RecordedReads.ts"
import type { RunningBody } from "./RunningBodies.ts"
import { type ReadOptions, SnapshotReads } from "./SnapshotReads.ts"
import type { TimeLimit } from "./TimeLimit.ts"
import type { CommitLimit, Snapshot, Transaction } from "./TxnClient.ts"
import { conflictAt, hasEnded, isAboutRequest, refusalOf, type TxnParts } from "./TxnParts.ts"
import { type BufferView, WriteBuffer } from "./WriteBuffer.ts"

/** How long other transactions wait for the locks of a client that has stopped. */
const lockTtlMs = 3_000
/** The heartbeats of a large transaction wait behind its own requests, so its locks last longer, up to this time. */
const lockTtlMsMax = 10_000
/** Often enough that a slow heartbeat still arrives in time. */
const heartBeatMs = 1_000
/** A request that the body waits for fails at the deadline too. Its error names the cause, so it gets this time to arrive first. */
const graceMs = 10
/** A body that awaits only calls that need no request lets no timer ring. So every so many calls read the clock. */
const callsPerCheck = 256

/** What the attempts of one transaction share. */
export interface Call {
  readonly time: TimeLimit
  readonly nesting: Nesting
  readonly attemptsMax: number
  readonly isolation: Isolation
  readonly signal: AbortSignal | undefined
}

type Buffered = Pick<BufferView, "find">

/** Reads that see the writes which the transaction has made so far, and no later ones. */
export const frozenReadsOf = (txn: Transaction): Snapshot & { release(): void } => (txn as OpenTransaction).frozen()

export class OpenTransaction implements Transaction, Holder, Run, RunningBody {
  readonly writes = new WriteBuffer()
  readonly nesting: Nesting
  innerKeys: Run["innerKeys"]
  isOpen = true
  /** Why the client has given the transaction up while its body was running. */
  abandoned: KvError | undefined
  commitLimits: ReadonlyArray<CommitLimit> = []
  /** Set when the transaction cannot commit any more because of another one. It has to start again. */
  conflict: KvError | undefined
  /** After a conflict in a range: the start of the scan. Its readers take turns, whichever key each of them has met. */
  contended: Uint8Array | undefined
  readonly isolation: Isolation
  /** The reads of a serializable transaction, from the first one on. */
  recorded: RecordedReads | undefined
  readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private snapshotReads: SnapshotReads | undefined
  private readonly time: TimeLimit
  private onAbandoned: ((error: KvError) => void) | undefined
  private aborter: AbortController | undefined
  private readonly givenSignal: AbortSignal | undefined
  private onAbort: (() => void) | undefined
  private calls = 0
  private announcedKeys = 0
  private announcedBytes = 0
  private lockTtlMs = lockTtlMs
  private readonly start: ReadTimestamp
  private primary: Uint8Array | undefined
  private forUpdateTs = 0n
  private lastRead: Uint8Array = someKey
  private heartBeats: Fiber.Fiber<void> | undefined

  constructor(parts: TxnParts, clearLocks: ClearLocks, { isolation, nesting, signal, time }: Call) {
    this.givenSignal = signal
    this.isolation = isolation
    this.parts = parts
    this.clearLocks = clearLocks
    this.time = time
    this.nesting = nesting
    this.start = new ReadTimestamp(parts, () => time.deadlineMs)
  }

  get deadlineMs(): number {
    return this.time.deadlineMs
  }
  get startTs(): bigint | undefined {
    return this.start.known
  }

  held(nowMs: number): Held | undefined {
    const { known: ts, knownSinceMs } = this.start
    return ts === undefined || nowMs - knownSinceMs < holdEveryMs / 2 ? undefined : { ts, key: this.lastRead }
  }

  private get reads(): SnapshotReads {
    if (this.isolation === "serializable") {
      this.recorded ??= new RecordedReads(new ReadSet(), this.parts, this.clearLocks, this.start, () => this.deadlineMs)
      return this.recorded
    }
    this.snapshotReads ??= new SnapshotReads(this.parts, this.clearLocks, this.start, () => this.deadlineMs)
    return this.snapshotReads
  }

  // ---- for the body of the transaction. Getters, so that a transaction creates only the functions that it uses

  get timestamp(): Transaction["timestamp"] {
    return this.abandoned === undefined ? this.start.take : Effect.fail(this.abandoned)
  }
  get signal(): AbortSignal {
    this.aborter ??= new AbortController()
    if (this.abandoned !== undefined) this.aborter.abort(this.abandoned)
    return this.aborter.signal
  }
  get allowTimeFor(): Transaction["allowTimeFor"] {
    return (keys, bytes) => {
      this.checkOpen()
      this.announcedKeys += countOf("keys", keys)
      this.announcedBytes += countOf("bytes", bytes)
      this.time.allowFor(this.announcedKeys, this.announcedBytes)
      this.keepLocksFor(this.announcedKeys, this.announcedBytes)
    }
  }
  get get(): Transaction["get"] {
    return (key) => this.getIn(this.writes, key)
  }
  get getAsync(): Transaction["getAsync"] {
    return (key) => this.getAsyncIn(this.writes, key)
  }
  get getNow(): Transaction["getNow"] {
    return (key) => this.getNowIn(this.writes, key)
  }
  get batchGet(): Transaction["batchGet"] {
    return (keys) => this.batchGetIn(this.writes, keys)
  }
  get scan(): Transaction["scan"] {
    return (options) => {
      const viewing = Effect.acquireRelease(
        Effect.sync(() => this.writes.view()),
        (view) => Effect.sync(view.release)
      )
      return Stream.unwrap(Effect.flatMap(viewing, (view) => this.scanIn(view, options)))
    }
  }
  get put(): Transaction["put"] {
    return (key, value) => {
      this.checkOpen()
      this.writes.set("put", checkedKey(key), checkedValue(value))
    }
  }
  get insert(): Transaction["insert"] {
    return (key, value) => {
      this.checkOpen()
      this.writes.set("insert", checkedKey(key), checkedValue(value))
    }
  }
  get delete(): Transaction["delete"] {
    return (key) => {
      this.checkOpen()
      this.writes.set("delete", checkedKey(key))
    }
  }
  get getForUpdate(): Transaction["getForUpdate"] {
    return (key) =>
      this.started(() => {
        const bytes = toKey(key)
        const locked = this.writes.isLocked(bytes) ? Effect.void : this.lockAll([{ key: bytes }])
        return Effect.map(locked, () => {
          const found = this.writes.find(bytes)?.value
          return found && own(found)
        })
      })
  }
  get lock(): Transaction["lock"] {
    return (keys) =>
      this.started(() => {
        const items = keyItems(keys).filter(({ key }) => !this.writes.isLocked(key))
        const [first, ...others] = items
        if (first === undefined) return Effect.void
        // The primary key must be locked before the others name it.
        if (this.primary !== undefined) return this.lockAll(items)
        return Effect.andThen(this.lockAll([first]), this.lockAll(others))
      })
  }
  get limitCommit(): Transaction["limitCommit"] {
    return (limit) => {
      this.checkOpen()
      if (!this.commitLimits.includes(limit)) this.commitLimits = [...this.commitLimits, limit]
    }
  }

  frozen(): Snapshot & HasDirectReads & { release(): void } {
    const view = this.writes.view()
    const reads = (readable = this.lastRead): SnapshotReads => {
      this.checkOpen()
      this.lastRead = readable
      return this.reads
    }
    return {
      [directReads]: new DirectReads(this.parts.routing.runner, reads, view),
      timestamp: Effect.suspend(() => this.timestamp),
      get: (key) => this.getIn(view, key),
      getAsync: (key) => this.getAsyncIn(view, key),
      getNow: (key) => this.getNowIn(view, key),
      batchGet: (keys) => this.batchGetIn(view, keys),
      scan: (options) => Stream.unwrap(this.scanIn(view, options)),
      release: view.release
    }
  }

  // ---- reads, of the buffer itself or of a view of it

  private getIn(writes: Buffered, key: Bytes): ReturnType<Snapshot["get"]> {
    return this.started(() => {
      const bytes = toKey(key)
      this.lastRead = bytes
      const known = writes.find(bytes)
      return known === undefined ? this.reads.get(bytes) : Effect.succeed(known.value && own(known.value))
    })
  }
  private async getAsyncIn(writes: Buffered, key: Bytes): Promise<Uint8Array | undefined> {
    this.checkOpen()
    const bytes = toKey(key)
    this.lastRead = bytes
    const known = writes.find(bytes)
    return known === undefined ? this.reads.getAsync(bytes) : known.value && own(known.value)
  }
  private getNowIn(writes: Buffered, key: Bytes): ReturnType<Snapshot["getNow"]> {
    this.checkOpen()
    const bytes = checkedKey(key)
    const known = writes.find(bytes)
    return known === undefined ? this.reads.getNow(bytes) : { value: known.value && own(known.value) }
  }
  private batchGetIn(writes: Buffered, keys: Iterable<Bytes>): ReturnType<Snapshot["batchGet"]> {
    return this.started(() => {
      const items = keyItems(keys)
      this.lastRead = items[0]?.key ?? this.lastRead
      const buffered = items.map(({ key }) => writes.find(key))
      return Effect.map(this.reads.batchGet(items.filter((_, i) => buffered[i] === undefined)), (read) =>
        items.map(({ key }, i) => {
          const known = buffered[i]
          return known === undefined ? read.get(mapKey(key)) : known.value && own(known.value)
        })
      )
    })
  }
  private scanIn(view: BufferView, options: TxnScanOptions = {}): Effect.Effect<ReturnType<Snapshot["scan"]>, KvError> {
    return this.started(() => {
      // The read that holds this transaction's versions needs a key that the client has a right for.
      const start = rangeOf(options)?.start
      if (start !== undefined && start.length > 0) this.lastRead = start
      return Effect.succeed(this.reads.scan(options, view))
    })
  }

  // ---- for the client

  /** Call it before the body. `onAbandoned` is called at most once, before `end`, and possibly at once. */
  begin(onAbandoned: (error: KvError) => void): void {
    this.onAbandoned = onAbandoned
    this.parts.holds.add(this)
    this.parts.bodies.add(this)
    const signal = this.givenSignal
    if (signal === undefined || !this.isOpen) return
    this.onAbort = () => {
      const message = `transaction: its signal was aborted${nothingWritten}`
      this.abandon(new KvError({ reason: "closed", message, cause: signal.reason }))
    }
    if (signal.aborted) this.onAbort()
    else signal.addEventListener("abort", this.onAbort)
  }

  /** Later calls fail. */
  end(): void {
    this.isOpen = false
    this.parts.holds.delete(this)
    this.parts.bodies.delete(this)
    if (this.onAbort !== undefined) this.givenSignal?.removeEventListener("abort", this.onAbort)
  }

  get dueMs(): number {
    return this.deadlineMs + graceMs
  }
  onDue(): void {
    const limitMs = Math.round(this.deadlineMs - this.time.startMs)
    const message = `transaction: its function has not ended within ${limitMs} ms${nothingWritten}. It may have waited for a store; otherwise shorten it, or raise timeoutMs`
    this.abandon(new KvError({ reason: "deadline", message }))
  }

  /** Ends the transaction although its body is still running. */
  abandon(error: KvError): void {
    if (!this.isOpen) return
    this.abandoned = error
    this.end()
    this.unlock()
    this.aborter?.abort(error)
    this.onAbandoned?.(error)
  }

  /** Before the commit of so much. The default time limit and the life time of the locks grow with it. */
  prepareFor(keys: number, bytes: number): void {
    this.time.allowFor(keys, bytes)
    this.keepLocksFor(keys, bytes)
  }
  private keepLocksFor(keys: number, bytes: number): void {
    const extraMs = 1_000 * Math.floor(keys / 20_000 + bytes / 2 ** 23)
    this.lockTtlMs = Math.max(this.lockTtlMs, Math.min(lockTtlMsMax, lockTtlMs + extraMs))
  }

  /** Reads for the check of a serializable transaction. They are not recorded, and they ignore its own locks. */
  readsAt(ts: bigint, giveWay?: ReadOptions["giveWay"]): SnapshotReads {
    const deadlineMs = () => this.deadlineMs
    const at = new ReadTimestamp(this.parts, deadlineMs, ts)
    return new SnapshotReads(this.parts, this.clearLocks, at, deadlineMs, { ownTs: this.start.known, giveWay })
  }

  /** Keeps the versions of the snapshot during work that follows the body. */
  holding<A, E>(work: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { holds } = this.parts
    return Effect.acquireUseRelease(
      Effect.sync(() => holds.add(this)),
      () => work,
      () => Effect.sync(() => holds.delete(this))
    )
  }

  /** Completes the read set. Fails if it has overflowed. */
  settleReads(): Effect.Effect<void, KvError> {
    const { recorded } = this
    if (recorded === undefined) return Effect.void
    return Effect.flatMap(recorded.settle(), () =>
      recorded.readSet.isOverflowed ? Effect.fail(recorded.readSet.overflowError()) : Effect.void
    )
  }

  canConflict(key: Uint8Array): boolean {
    return this.writes.canConflict(key) || this.recorded?.readSet.has(key) === true
  }

  /** Waits before another attempt to get past the lock of a running transaction. Fails if waiting is of no use. */
  waitFor({ key: stored, lockVersion }: kvrpcpb.LockInfo, backoff: Backoff): Effect.Effect<void, KvError> {
    const { codec, runner } = this.parts.routing
    const key = codec.decodeKey(stored)
    const mistake = this.nesting.checkWait(key, lockVersion, this.time.startMs, runner.nowMs())
    if (mistake !== undefined) return Effect.fail(mistake)
    return this.parts.pause(backoff, this.deadlineMs, () => conflictAt(key, "stayed locked by another transaction"))
  }

  /** What the requests of this transaction have in common. `primary` is used if no key was locked before. */
  writing(startTs: bigint, primary: Uint8Array): Writing {
    const elapsedMs = Math.ceil(this.parts.routing.runner.nowMs() - this.start.knownSinceMs)
    return {
      startTs,
      primary: this.primary ?? primary,
      // The store counts from the start of the transaction.
      lockTtlMs: elapsedMs + this.lockTtlMs,
      forUpdateTs: this.forUpdateTs
    }
  }
  /** Returns the timestamp at which the transaction starts: `ts`, if it had none. */
  startAt(ts: bigint): bigint {
    return this.start.set(ts)
  }
  get holdsLocks(): boolean {
    return this.primary !== undefined
  }
  /** Nothing was read, so the transaction began with its commit. */
  get isUnstarted(): boolean {
    return this.start.known === undefined
  }

  /** Keeps the locks of the transaction from expiring until `stopHeartBeats`. */
  startHeartBeats(startTs: bigint, primary: Uint8Array): void {
    const { codec, runner } = this.parts.routing
    const beat = Effect.suspend(() =>
      // If one is lost, the next one follows. If the lock is gone, the commit finds out.
      Effect.ignore(runner.run(heartBeatCommand(codec, this.writing(startTs, primary)), this.lockTtlMs / 3))
    )
    this.heartBeats ??= this.parts.routing.fork(Effect.forever(Effect.andThen(Effect.sleep(heartBeatMs), beat)))
  }
  stopHeartBeats(): void {
    this.heartBeats?.interruptUnsafe()
    this.heartBeats = undefined
  }

  /** Removes the locks that were taken before the commit. No caller waits for it. */
  unlock(): void {
    this.stopHeartBeats()
    this.unlockKeys(this.writes.lockedKeys)
  }

  private unlockKeys(items: ReadonlyArray<KeyItem>): void {
    const startTs = this.start.known
    if (startTs === undefined || items.length === 0) return
    const { codec, runner, settings } = this.parts.routing
    const deadlineMs = runner.nowMs() + settings.timeoutMs
    const removed = this.parts.each(items, deadlineMs, (group) => unlockCommand(codec, group, startTs))
    // Locks that stay expire.
    this.parts.finish(Effect.ignore(removed))
  }

  private lockAll(items: ReadonlyArray<KeyItem>): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { codec, settings } = this.parts.routing
      // The answer must arrive before the attempt ends: it names the lock, which may have expired.
      const waitMs = Math.max(1, Math.floor(settings.attemptTimeoutMs / 2))
      const startTs = yield* this.timestamp
      if (this.forUpdateTs === 0n) this.forUpdateTs = startTs
      const backoff = new Backoff()
      for (let left = items; left.length > 0; ) {
        if (!this.isOpen) return yield* this.endedError()
        const primary = (left[0] as KeyItem).key
        const failed: Array<KeyItem> = []
        const errors: Array<kvrpcpb.KeyError> = []
        yield* this.parts.each(
          left,
          this.deadlineMs,
          (group) => pessimisticLockCommand(codec, group, this.writing(startTs, primary), waitMs, this.isolation),
          ({ value }, taken) => {
            if (value.errors.length === 0) this.onLocked(taken, value)
            else {
              failed.push(...taken)
              errors.push(...value.errors)
            }
            return undefined
          },
          // The values of all keys may not fit into one reply.
          { shrink: true }
        )
        if (!this.isOpen) return yield* this.endedError()
        if (this.primary !== undefined) this.startHeartBeats(startTs, this.primary)
        left = failed
        if (errors.length > 0) yield* this.afterLockErrors(errors, backoff)
      }
    })
  }

  private onLocked(keys: ReadonlyArray<KeyItem>, response: kvrpcpb.PessimisticLockResponse): void {
    if (!this.isOpen) {
      // The answer came after the end of the body, so neither the commit nor `unlock` covers these locks.
      this.unlockKeys(keys.filter(({ key }) => !this.writes.isLocked(key)))
      return
    }
    const { notFounds, results, values } = response
    for (const [i, { key }] of keys.entries()) {
      this.primary ??= key
      // A single key has a result, unless the store is older than TiKV 6.5.
      const result = results[i]
      const value = result === undefined ? values[i] : result.value
      const isFound = result === undefined ? !notFounds[i] : result.existence
      this.writes.setLocked(key, isFound && value !== undefined ? own(value) : undefined)
      // The value is that of a newer version, and the commit must follow it.
      const conflictTs = result?.lockedWithConflictTs ?? 0n
      if (conflictTs > this.forUpdateTs) this.forUpdateTs = conflictTs
    }
  }

  /** Prepares the next attempt to lock the keys, or fails. */
  private afterLockErrors(errors: ReadonlyArray<kvrpcpb.KeyError>, backoff: Backoff): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { codec } = this.parts.routing
      for (const error of errors) {
        if (error.locked !== undefined || error.conflict !== undefined) continue
        const holdsLocks = this.primary !== undefined && !isAboutRequest(error)
        if (error.deadlock !== undefined) {
          this.conflict = conflictAt(
            codec.decodeKey(error.deadlock.lockKey),
            "is in a deadlock with other transactions"
          )
        } else if (holdsLocks) this.conflict = conflictAt(undefined, `has lost its locks: ${error.abort}`)
        return yield* this.conflict ?? refusalOf(error)
      }
      // The key was written after the timestamp of the lock request. A newer one sees that.
      if (errors.some(({ conflict }) => conflict !== undefined)) {
        this.forUpdateTs = yield* this.parts.timestamp(this.deadlineMs)
      }
      const locks = errors.flatMap(({ locked }) => locked ?? [])
      if (locks.length === 0) return
      const { held } = yield* this.clearLocks(locks, 0n, this.deadlineMs)
      if (held !== undefined) yield* this.waitFor(held, backoff)
    })
  }

  private started<A>(start: () => Effect.Effect<A, KvError>): Effect.Effect<A, KvError> {
    return this.parts.routing.runner.started(() => {
      this.checkOpen()
      return start()
    })
  }
  private checkOpen(): void {
    if (++this.calls % callsPerCheck === 0 && this.parts.routing.runner.nowMs() >= this.dueMs) this.onDue()
    if (!this.isOpen) throw this.endedError()
  }
  private endedError(): KvError {
    return this.abandoned ?? hasEnded()
  }
}
