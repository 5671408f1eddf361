/**
 * One attempt of a transaction, from its start until it commits or is given up.
 *
 *   open ── reads, writes into the buffer, locks ──▶ ended ──▶ commit (commit.ts), or the locks are removed
 *     └── a timeout, an abort, or a close ──▶ abandoned: the locks are removed, and the call fails at once
 *
 * The body (the transaction's function) can lock keys (BodyLocks.ts). While it holds locks, the transaction sends
 * heartbeats to their primary key, so that they do not expire. A retry can also hold locks that were taken before it
 * started (RerunLock.ts). ReadingAttempt.ts has the reads.
 */

import { hex, type kvrpcpb, printable, timeoutText } from "@reefkv/wire"
import { Effect, type Fiber } from "effect"
import { countOf, keyItems } from "../../contract/arguments.ts"
import { checkedKey, checkedValue, own, toKey } from "../../contract/Bytes.ts"
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import type { Isolation } from "../../contract/options.ts"
import type { Presumption } from "../../contract/TransactionOperations.ts"
import { WriteBuffer } from "../buffer/WriteBuffer.ts"
import { answerDeadlineMs, type Call, isLastAttempt } from "../call/Call.ts"
import type { Nesting, Run } from "../call/Nesting.ts"
import type { TimeLimit } from "../call/TimeLimit.ts"
import type { Watched } from "../call/Watchdog.ts"
import { conflictAt, hasEnded, mustRead, reservedAt } from "../contract/txnErrors.ts"
import { type Held, type Holder, holdEveryMs } from "../history/Holds.ts"
import { BodyLocks } from "../locks/BodyLocks.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { keepAlive, lockTtlMs, lockTtlMsMax } from "../locks/lockLife.ts"
import { ReadTimestamp } from "../reads/ReadTimestamp.ts"
import type { Writing } from "../requests/commands.ts"
import type { RerunLock } from "../retries/RerunLock.ts"
import type { SharedRerunLock } from "../retries/SharedRerunLock.ts"
import { Turn } from "../turns/Turn.ts"
import { ReadingAttempt } from "./ReadingAttempt.ts"
import type { CommitLimit, Transaction } from "./Transaction.ts"
import type { TxnParts } from "./TxnParts.ts"

/**
 * How long after its deadline a running body is abandoned. A request that the body waits for also fails at the
 * deadline, with an error that names the cause. This delay lets that error arrive first.
 */
const graceMs = 10
/**
 * The deadline is checked once in this many calls. A timer is not enough, because it never fires while a body only
 * awaits calls that need no I/O.
 */
const callsPerCheck = 256

export class OpenTransaction extends ReadingAttempt implements Transaction, Holder, Run, Watched {
  readonly writes: WriteBuffer
  readonly nesting: Nesting
  innerKeys: Run["innerKeys"]
  hasInner = false
  /** What the package that runs the body knows about this attempt. The client does not use it. */
  owner: object | undefined
  isOpen = true
  /** True if a refusal of this attempt only disproves a guess. See `presumeAbsence` and `startAtSpare`. */
  isPresuming = false
  /** See `retryAtOnce`. */
  retriesAtOnce = false
  /** Why the client has given the transaction up while its body was running. */
  abandoned: KvError | undefined
  commitLimits: ReadonlyArray<CommitLimit> = []
  /** Set when the transaction cannot commit any more because of another one. It has to start again. */
  conflict: KvError | undefined
  /**
   * The start key of the scan in whose range a conflict was found. Transactions that scan this range are retried one at
   * a time, whichever key each of them conflicted on.
   */
  contended: Uint8Array | undefined
  /** The start key of a scan in whose range the commit has waited for other commits of this client (rangeTurn.ts). */
  crowded: Uint8Array | undefined
  /** The commit's position among those commits. */
  rangeTurn: { leave(): void } | undefined
  /** The locked key of the transaction whose reservation has refused this attempt's prewrite. */
  reservationLock: Uint8Array | undefined
  /** The start timestamp of the transaction that won a conflict against this attempt, if a store has reported it. */
  winnerTs: bigint | undefined
  /** Set if the attempt has announced a write, and may wait for a turn. */
  turn: Turn | undefined
  /** How long the body ran. It is set when the body ends. */
  runMs = 0
  readonly call: Call
  readonly rerunLock: RerunLock | undefined
  readonly sharedLock: SharedRerunLock | undefined
  /** A copy of the rerun lock's `lockTs`, because a later attempt can reuse that lock and give it a timestamp. */
  private readonly rerunTs: bigint | undefined
  readonly isolation: Isolation
  readonly parts: TxnParts
  readonly clearLocks: ClearLocks
  private readonly time: TimeLimit
  private onAbandoned: ((error: KvError) => void) | undefined
  private aborter: AbortController | undefined
  private readonly givenSignal: AbortSignal | undefined
  private onAbort: (() => void) | undefined
  private readonly begunMs: number
  private calls = 0
  private announcedKeys = 0
  private announcedBytes = 0
  private lockTtlMs = lockTtlMs
  protected readonly start: ReadTimestamp
  bodyLocks: BodyLocks | undefined
  private heartBeats: Fiber.Fiber<void> | undefined

  constructor(
    parts: TxnParts,
    clearLocks: ClearLocks,
    call: Call,
    rerunLock?: RerunLock,
    sharedLock?: SharedRerunLock
  ) {
    super()
    const { isolation, nesting, signal, time } = call
    this.begunMs = call.contention.attempts++ === 0 ? time.startMs : parts.routing.runner.nowMs()
    this.writes = new WriteBuffer(parts.routing.codec)
    this.call = call
    this.rerunLock = rerunLock
    this.sharedLock = sharedLock
    this.rerunTs = rerunLock?.lockTs
    this.givenSignal = signal
    this.isolation = isolation
    this.parts = parts
    this.clearLocks = clearLocks
    this.time = time
    this.nesting = nesting
    this.start = new ReadTimestamp(parts, () => time.deadlineMs)
    const turnStart = rerunLock?.turn?.start
    // A rerun with store locks needs a snapshot from after those locks.
    if (turnStart !== undefined && this.rerunTs === undefined) this.start.set(turnStart.ts, turnStart.sinceMs)
  }

  get deadlineMs(): number {
    return this.time.deadlineMs
  }
  get answerDeadlineMs(): number {
    return answerDeadlineMs(this.call, this.parts.routing.runner.nowMs())
  }
  /** The timestamp of the snapshot. */
  get startTs(): bigint | undefined {
    return this.start.known
  }
  /**
   * The start timestamp that identifies the transaction in the stores. It equals the snapshot timestamp, unless this
   * attempt is a retry that locked keys before it started.
   */
  get lockTs(): bigint | undefined {
    return this.rerunTs ?? this.start.known
  }
  get hasTwoTimestamps(): boolean {
    return this.rerunTs !== undefined
  }
  /** The time since `lockTs`. */
  get ageMs(): number {
    return this.parts.routing.runner.nowMs() - this.lockTsMs
  }
  get lockTsMs(): number {
    return this.rerunLock !== undefined && this.hasTwoTimestamps ? this.rerunLock.lockTsMs : this.start.knownSinceMs
  }

  held(nowMs: number): Held | undefined {
    const ts = this.lockTs
    return ts === undefined || nowMs - this.lockTsMs < holdEveryMs / 2 ? undefined : { ts, key: this.lastRead }
  }

  /**
   * Keeps the run from committing if its write of `key` may be based on a value that lacks its own earlier write. The
   * read can belong to a timer or another request that has only inherited the context of this run. So the function runs
   * again, and the transaction fails only if that happens in a second run.
   */
  private checkNotOutdated(key: Uint8Array): Uint8Array {
    if (this.later?.isOutdated(key) !== true) return key
    const { call, nesting } = this
    nesting.firstOutdatedAttempt ??= call.contention.attempts
    if (nesting.firstOutdatedAttempt === call.contention.attempts && !isLastAttempt(call)) {
      this.conflict ??= conflictAt(undefined, "has written a key again after a read of its old value through `db`")
      return key
    }
    const message = `transaction: its function has written ${printable(key)}, read the old value through \`db\`, and written the key again${nothingWritten}. Read through \`tx\`, or through db.snapshot() if the old value is meant`
    const error = new KvError({ reason: "invalid-argument", message, keyHex: hex(key) })
    this.abandon(error)
    throw error
  }

  private get locks(): BodyLocks {
    this.bodyLocks ??= new BodyLocks(this, this.clearLocks)
    return this.bodyLocks
  }

  // ---- the API for the transaction's body. Getters create only the functions that a transaction uses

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
  get put(): Transaction["put"] {
    return (key, value) => {
      this.checkOpen()
      this.writes.set("put", this.checkNotOutdated(checkedKey(key)), checkedValue(value))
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
        // Look into the buffer now, because the body can write the key while this call waits for the lock.
        const known = this.writes.find(bytes)
        const locked = this.writes.isLocked(bytes) ? Effect.void : this.locks.take([{ key: bytes }])
        return Effect.map(locked, () => {
          const found = (known ?? this.writes.findLocked(bytes))?.value
          return found && own(found)
        })
      })
  }
  get lock(): Transaction["lock"] {
    return (keys) =>
      this.started(() => {
        const items = keyItems(keys).filter(({ key }) => !this.writes.isLocked(key))
        return items.length === 0 ? Effect.void : this.locks.take(items)
      })
  }
  get limitCommit(): Transaction["limitCommit"] {
    return (limit) => {
      this.checkOpen()
      if (!this.commitLimits.includes(limit)) this.commitLimits = [...this.commitLimits, limit]
    }
  }

  // ---- the operations for ReefKV's own packages

  get isRemote(): boolean {
    return this.parts.routing.stores.readNow === undefined
  }
  get knownTimestamp(): bigint | undefined {
    return this.abandoned === undefined ? this.startTs : undefined
  }
  get conflictingRead(): Uint8Array | undefined {
    return this.call.contention.readKey
  }
  get winnerCommitTs(): bigint | undefined {
    return this.call.contention.winnerCommitTs
  }
  get writtenKeyCount(): number {
    return this.writes.mark().written
  }
  retryAtOnce(): void {
    this.retriesAtOnce = this.rerunLock === undefined && this.sharedLock === undefined && !isLastAttempt(this.call)
  }
  announceWrite(): void {
    this.turn ??= Turn.of(this)
    this.start.turn = this.turn
  }
  get mayPresume(): boolean {
    const { call } = this
    return call.contention.attempts === 1 && !isLastAttempt(call) && !call.nesting.isInner && !this.holdsLocks
  }
  presumeAbsence(): Presumption | undefined {
    this.isPresuming = this.mayPresume
    if (!this.isPresuming) return undefined
    return {
      written: (key) => this.writes.find(key)?.value,
      stop: () => {
        this.conflict ??= mustRead()
      }
    }
  }

  // ---- for the client

  /**
   * Starts the attempt, and must be called before the body runs. `onAbandoned` is called at most once, if the attempt
   * is abandoned before its body ends. That can happen before `begin` returns.
   */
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

  /** Marks the body as ended. Later reads and writes fail. */
  end(): void {
    if (this.isOpen) this.runMs = this.parts.routing.runner.nowMs() - this.begunMs
    this.rerunLock?.keep()
    this.sharedLock?.keepFor(this.writes)
    this.bodyLocks?.stopWaiting()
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
    const message = `transaction: timed out after ${timeoutText(limitMs)} while its function was running${nothingWritten}. The function may have been waiting for a store; otherwise shorten it, or raise timeoutMs`
    this.abandon(this.call.contention.explained(new KvError({ reason: "deadline", message }), limitMs))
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

  /** Extends the default timeout and the TTL of the locks for a commit of this size. */
  prepareFor(keys: number, bytes: number): void {
    this.time.allowFor(keys, bytes)
    this.keepLocksFor(keys, bytes)
  }
  private keepLocksFor(keys: number, bytes: number): void {
    const extraMs = 1_000 * Math.floor(keys / 20_000 + bytes / 2 ** 23)
    this.lockTtlMs = Math.max(this.lockTtlMs, Math.min(lockTtlMsMax, lockTtlMs + extraMs))
  }

  /**
   * Fails if versions at `startTs` may have been garbage-collected. TiKV accepts a transaction that started below the
   * GC safe point, although the records that would reveal its conflicts may have been deleted.
   */
  checkKept(startTs: bigint): Effect.Effect<void, KvError> {
    return this.parts.kept.check(startTs, this.lockTsMs, this.deadlineMs)
  }

  /** Protects the snapshot from garbage collection during `work`, which runs after the body has ended. */
  holding<A, E>(work: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { holds } = this.parts
    return Effect.acquireUseRelease(
      Effect.sync(() => holds.add(this)),
      () => work,
      () => Effect.sync(() => holds.delete(this))
    )
  }

  /**
   * Records that the transaction with the start timestamp `winnerTs` won a conflict, and returns the conflict error.
   */
  lostTo(winnerTs: bigint, key: Uint8Array, why: string): KvError {
    this.winnerTs = winnerTs
    return conflictAt(key, why)
  }
  /** Like `lostTo`, for a written key that the holder of `lock` has reserved. */
  lostToReservation(lock: kvrpcpb.LockInfo, key: Uint8Array): KvError {
    this.winnerTs = lock.lockVersion
    this.reservationLock = this.parts.routing.codec.decodeKey(lock.key)
    return reservedAt(key)
  }

  /**
   * Returns the fields that this transaction's lock and write requests share. `primary` is used if no key was locked
   * before.
   */
  writing(snapshotTs: bigint, primary: Uint8Array): Writing {
    return {
      startTs: this.rerunTs ?? snapshotTs,
      primary: this.bodyLocks?.primary ?? primary,
      // The store measures a lock's TTL from the start of the transaction, so add the transaction's age.
      lockTtlMs: Math.ceil(this.ageMs) + this.lockTtlMs,
      forUpdateTs: this.bodyLocks?.forUpdateTs ?? (this.hasTwoTimestamps ? snapshotTs : undefined)
    }
  }
  /** Sets the snapshot timestamp to `ts` unless the transaction already has one. Returns the timestamp in effect. */
  startAt(ts: bigint, sinceMs?: number): bigint {
    return this.start.set(ts, sinceMs)
  }
  /** The `forUpdateTs` of each lock of the body. See `CommitPlan.lockedAt`. */
  get lockedAt(): ReadonlyMap<string, bigint> | undefined {
    return this.bodyLocks?.lockedAt
  }
  /** True if the body has locked keys. */
  get holdsLocks(): boolean {
    return this.bodyLocks?.primary !== undefined
  }
  /** True if this transaction holds locks, so that other writers may be waiting for it. */
  get blocksOthers(): boolean {
    return this.holdsLocks || this.rerunLock?.isHeld === true || this.sharedLock !== undefined
  }
  /** True if the transaction has no start timestamp yet, because it has read nothing. */
  get isUnstarted(): boolean {
    return this.start.known === undefined
  }

  /** Keeps the locks of the transaction from expiring until `stopHeartBeats`. */
  startHeartBeats(startTs: bigint, primary: Uint8Array): void {
    this.heartBeats ??= keepAlive(
      this.parts,
      () => {
        const writing = this.writing(startTs, primary)
        return [writing, ...(this.bodyLocks?.otherPrimaries ?? []).map((other) => ({ ...writing, primary: other }))]
      },
      () => this.lockTtlMs
    )
  }
  stopHeartBeats(): void {
    this.heartBeats?.interruptUnsafe()
    this.heartBeats = undefined
  }

  /** Removes, in the background, the locks that the body has taken. */
  unlock(): void {
    this.stopHeartBeats()
    this.bodyLocks?.remove(this.writes.lockedKeys)
  }

  private started<A>(start: () => Effect.Effect<A, KvError>): Effect.Effect<A, KvError> {
    return this.parts.routing.runner.started(() => {
      this.checkOpen()
      return start()
    })
  }
  checkOpen(): void {
    if (++this.calls % callsPerCheck === 0 && this.parts.routing.runner.nowMs() >= this.dueMs) this.onDue()
    if (!this.isOpen) throw this.endedError()
  }
  endedError(): KvError {
    return this.abandoned ?? hasEnded()
  }
}
