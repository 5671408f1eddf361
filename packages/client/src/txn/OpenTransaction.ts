/**
 * One attempt of a transaction, from its start until it commits or is given up.
 *
 *   open ── reads, writes into the buffer, locks ──▶ ended ──▶ commit (commit.ts), or the locks are removed
 *
 * The first key that is locked is the primary key. While the transaction holds locks, it sends heartbeats to it, so that they
 * do not expire.
 */
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect, type Fiber, Stream } from "effect"
import { keyItems } from "../arguments.ts"
import { checkedKey, own, toKey, toValue } from "../Bytes.ts"
import { invalidArgument, type KvError } from "../KvError.ts"
import { Backoff } from "../routing/backoff.ts"
import type { KeyItem } from "../routing/keys.ts"
import type { ClearLocks } from "./clearLocks.ts"
import { heartBeatCommand, pessimisticLockCommand, unlockCommand, type Writing } from "./commands.ts"
import { type Held, type Holder, holdEveryMs, someKey } from "./Holds.ts"
import { ReadTimestamp } from "./ReadTimestamp.ts"
import { SnapshotReads } from "./SnapshotReads.ts"
import type { CommitLimit, Transaction } from "./TxnClient.ts"
import { conflictAt, isAboutRequest, refusalOf, type TxnParts } from "./TxnParts.ts"
import { WriteBuffer } from "./WriteBuffer.ts"

/** How long other transactions wait for the locks of a client that has stopped. */
const lockTtlMs = 3_000
/** Often enough that a slow heartbeat still arrives in time. */
const heartBeatMs = 1_000

export class OpenTransaction implements Transaction, Holder {
  readonly writes = new WriteBuffer()
  commitLimits: ReadonlyArray<CommitLimit> = []
  readonly deadlineMs: number
  /** Set when the transaction cannot commit any more because of another one. It has to start again. */
  conflict: KvError | undefined
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private snapshotReads: SnapshotReads | undefined
  private isOpen = true
  private readonly start: ReadTimestamp
  private primary: Uint8Array | undefined
  private forUpdateTs = 0n
  private lastRead: Uint8Array = someKey
  private heartBeats: Fiber.Fiber<void> | undefined

  constructor(parts: TxnParts, clearLocks: ClearLocks, deadlineMs: number) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.deadlineMs = deadlineMs
    this.start = new ReadTimestamp(parts, () => deadlineMs)
    parts.holds.add(this)
  }

  held(nowMs: number): Held | undefined {
    const { known: ts, knownSinceMs } = this.start
    // A body that never ends holds nothing after its deadline.
    if (nowMs > this.deadlineMs) this.parts.holds.delete(this)
    return ts === undefined || nowMs - knownSinceMs < holdEveryMs / 2 ? undefined : { ts, key: this.lastRead }
  }

  private get reads(): SnapshotReads {
    this.snapshotReads ??= new SnapshotReads(this.parts, this.clearLocks, this.start, () => this.deadlineMs)
    return this.snapshotReads
  }

  // ---- for the body of the transaction. Getters, so that a transaction creates only the functions that it uses

  get timestamp(): Transaction["timestamp"] {
    return this.start.take
  }
  get get(): Transaction["get"] {
    return (key) =>
      this.started(() => {
        const bytes = toKey(key)
        this.lastRead = bytes
        const known = this.writes.find(bytes)
        return known === undefined ? this.reads.get(bytes) : Effect.succeed(known.value && own(known.value))
      })
  }
  get getAsync(): Transaction["getAsync"] {
    return async (key) => {
      this.checkOpen()
      const bytes = toKey(key)
      this.lastRead = bytes
      const known = this.writes.find(bytes)
      return known === undefined ? this.reads.getAsync(bytes) : known.value && own(known.value)
    }
  }
  get getNow(): Transaction["getNow"] {
    return (key) => {
      this.checkOpen()
      const bytes = checkedKey(key)
      const known = this.writes.find(bytes)
      return known === undefined ? this.reads.getNow(bytes) : { value: known.value && own(known.value) }
    }
  }
  get batchGet(): Transaction["batchGet"] {
    return (keys) =>
      this.started(() => {
        const items = keyItems(keys)
        const unknown = items.filter(({ key }) => this.writes.find(key) === undefined)
        return Effect.map(this.reads.batchGet(unknown), (read) =>
          items.map(({ key }) => {
            const known = this.writes.find(key)
            return known === undefined ? read.get(mapKey(key)) : known.value && own(known.value)
          })
        )
      })
  }
  get scan(): Transaction["scan"] {
    return (options = {}) => {
      const { keysOnly = false, reverse = false } = options
      return Stream.unwrap(
        this.started(() =>
          Effect.succeed(
            this.reads.scan(options, ({ entries, read }) => this.writes.merge(entries, read, { keysOnly, reverse }))
          )
        )
      )
    }
  }
  get put(): Transaction["put"] {
    return (key, value) => {
      this.checkOpen()
      this.writes.set("put", toKey(key), toValue(value))
    }
  }
  get insert(): Transaction["insert"] {
    return (key, value) => {
      this.checkOpen()
      this.writes.set("insert", toKey(key), toValue(value))
    }
  }
  get delete(): Transaction["delete"] {
    return (key) => {
      this.checkOpen()
      this.writes.set("delete", toKey(key))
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

  // ---- for the client

  /** Later calls fail. */
  end(): void {
    this.isOpen = false
    this.parts.holds.delete(this)
  }

  /** What the requests of this transaction have in common. `primary` is used if no key was locked before. */
  writing(startTs: bigint, primary: Uint8Array): Writing {
    const elapsedMs = Math.ceil(this.parts.routing.runner.nowMs() - this.start.knownSinceMs)
    return {
      startTs,
      primary: this.primary ?? primary,
      // The store counts from the start of the transaction.
      lockTtlMs: elapsedMs + lockTtlMs,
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
      Effect.ignore(runner.run(heartBeatCommand(codec, this.writing(startTs, primary)), heartBeatMs))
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
    const startTs = this.start.known
    const items = this.writes.lockedKeys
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
        const primary = (left[0] as KeyItem).key
        const failed: Array<KeyItem> = []
        const errors: Array<kvrpcpb.KeyError> = []
        yield* this.parts.each(
          left,
          this.deadlineMs,
          (group) => pessimisticLockCommand(codec, group, this.writing(startTs, primary), waitMs),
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
        if (this.primary !== undefined) this.startHeartBeats(startTs, this.primary)
        left = failed
        if (errors.length > 0) yield* this.afterLockErrors(errors, backoff)
      }
    })
  }

  private onLocked(keys: ReadonlyArray<KeyItem>, response: kvrpcpb.PessimisticLockResponse): void {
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
      if (held === undefined) return
      const stillLocked = () => conflictAt(codec.decodeKey(held.key), "stayed locked by another transaction")
      yield* this.parts.pause(backoff, this.deadlineMs, stillLocked)
    })
  }

  private started<A>(start: () => Effect.Effect<A, KvError>): Effect.Effect<A, KvError> {
    return this.parts.routing.runner.started(() => {
      this.checkOpen()
      return start()
    })
  }
  private checkOpen(): void {
    if (!this.isOpen) throw invalidArgument("the transaction has ended; is an `await` missing in its body?")
  }
}
