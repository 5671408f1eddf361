/**
 * A rerun lock on keys that its reruns do not write. Such reruns do not conflict with each other, so those of one
 * client share one lock in the stores, and run at the same time. They are of two kinds:
 *
 * - Readers, which have lost on what they only read. Their lock keeps the writers away.
 * - Writers that a reservation has refused. Their lock keeps the next readers from reserving the range.
 *
 * The first rerun takes the lock, and the last releases it. The store serves waiting requests oldest first, and a lock
 * admits further reruns only for a limited time. So readers and writers take turns, and neither starves.
 *
 * The readers of another client may hold the lock. So readers wait only briefly, and then run while their request stays
 * in the store's queue. Later writers are behind that request, so the run is safe unless an earlier writer is still ahead.
 */
import { keyInRange, mapKey } from "@reefkv/wire"
import { Effect, Exit, Fiber } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import type { Watched } from "../call/Watchdog.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { RerunLock } from "./RerunLock.ts"
import type { RetryParts } from "./RetryParts.ts"
import { coverAll } from "./reservedRanges.ts"

/** How long readers wait for their lock before they run. That is usually enough for the writers that are ahead. */
const briefWaitMs = 200

/** What one rerun needs of a shared lock. */
export interface SharedNeeds {
  /** The keys to lock, sorted. */
  readonly keys: ReadonlyArray<Uint8Array>
  /** The ranges that a new lock reserves. */
  readonly reserved: ReadonlyArray<Range>
  /** The ranges that an existing lock must have reserved. */
  readonly required: ReadonlyArray<Range>
  /** The writes of the last run, which an existing lock must not have reserved. */
  readonly written: ReadonlyArray<KeyItem>
  readonly holdMs: number
  /** If false, the rerun waits for the lock only briefly. */
  readonly isPatient: boolean
}

interface Group {
  readonly lock: RerunLock
  readonly reserved: ReadonlyArray<Range>
  readonly members: Set<SharedRerunLock>
  readonly isPatient: boolean
  /** Until when further reruns may join. It is undefined while the members wait for the lock. */
  admitsUntilMs: number | undefined
  /** The requests for the lock, if the members do not wait for their end. */
  locking?: Fiber.Fiber<void>
  /** True if the first rerun has failed or was aborted while it waited for the lock. */
  isGivenUp?: boolean
}

/** The newest shared lock for each list of keys. A lock is listed only while a rerun has it or waits for it. */
export type SharedLocks = Map<string, Group>

export interface SharingParts extends RetryParts {
  readonly sharedLocks: SharedLocks
}

export const writesInto = (written: ReadonlyArray<KeyItem>, { end, start }: Range): boolean =>
  written.some(({ key }) => keyInRange(key, start, end))

/** One rerun's share of a lock. */
export class SharedRerunLock implements Watched {
  dueMs = Number.POSITIVE_INFINITY
  private readonly parts: SharingParts
  private readonly call: Call
  private readonly needs: SharedNeeds
  private readonly id: string
  private readonly group: Group
  private readonly isFirst: boolean
  private onWaitEnded: (() => void) | undefined

  constructor(parts: SharingParts, clearLocks: ClearLocks, call: Call, needs: SharedNeeds) {
    const { keys, reserved } = needs
    this.parts = parts
    this.call = call
    this.needs = needs
    this.id = JSON.stringify(keys.map(mapKey))
    const newest = parts.sharedLocks.get(this.id)
    this.group =
      newest !== undefined && this.mayJoin(newest)
        ? newest
        : {
            // The client's queue is for writers. A position there would make first attempts give way without need.
            lock: new RerunLock(parts, clearLocks, call, { lost: keys, repeated: [], all: keys }, { isQueued: false }),
            reserved,
            members: new Set(),
            isPatient: needs.isPatient,
            admitsUntilMs: undefined
          }
    this.isFirst = this.group !== newest
    this.group.members.add(this)
    parts.sharedLocks.set(this.id, this.group)
  }

  private mayJoin({ admitsUntilMs, isPatient, lock, reserved }: Group): boolean {
    const { keys, required, written } = this.needs
    // Only its own request tells a nested transaction that it is waiting for the transaction around it.
    if (this.call.nesting.isInner) return false
    if (admitsUntilMs !== undefined && this.parts.routing.runner.nowMs() >= admitsUntilMs) return false
    const willBeLocked = (isPatient && admitsUntilMs === undefined) || keys.some((key) => lock.hasLockAt(key))
    if (this.needs.isPatient && !willBeLocked) return false
    return coverAll(reserved, required) && !reserved.some((range) => writesInto(written, range))
  }

  /** Takes the lock, or waits until the wait of the first rerun has ended. */
  take(): Effect.Effect<void, KvError> {
    const { call, group, needs, parts } = this
    if (!this.isFirst) return this.awaitFirst()
    const wakeOthers = Effect.sync(() => {
      group.admitsUntilMs = parts.routing.runner.nowMs() + (group.isGivenUp === true ? 0 : needs.holdMs)
      for (const member of group.members) member.onWaitEnded?.()
    })
    const locking = group.lock.lock(needs.holdMs, group.reserved)
    if (needs.isPatient) {
      return Effect.onExit(locking, (exit) => {
        group.isGivenUp = Exit.isFailure(exit) || call.signal?.aborted === true
        return wakeOthers
      })
    }
    // A failure only leaves the members without the lock. If a store is down, their own requests report that.
    group.locking = parts.routing.fork(Effect.ignore(locking))
    const ended = Effect.asVoid(Fiber.await(group.locking))
    const waited = parts.until(parts.routing.runner.nowMs() + briefWaitMs, ended, () => Effect.void)
    return Effect.ensuring(waited, wakeOthers)
  }

  private awaitFirst(): Effect.Effect<void> {
    const { signal } = this.call
    return Effect.callback((resume) => {
      if (this.group.admitsUntilMs !== undefined || signal?.aborted === true) return resume(Effect.void)
      const giveUp = (): void => this.release()
      this.onWaitEnded = () => {
        this.onWaitEnded = undefined
        signal?.removeEventListener("abort", giveUp)
        resume(Effect.yieldNow)
      }
      signal?.addEventListener("abort", giveUp)
      this.limitTo(Number.POSITIVE_INFINITY)
    })
  }

  /** True if the wait has ended only because the first rerun has given up. */
  get isLeftWithoutLock(): boolean {
    return !this.isFirst && this.group.isGivenUp === true && this.group.members.has(this)
  }

  hasLockAt(key: Uint8Array): boolean {
    return this.group.members.has(this) && this.group.lock.hasLockAt(key)
  }

  /** Releases the share at `dueMs`, unless `keepFor` is called before then. */
  limitTo(dueMs: number): void {
    if (!this.group.members.has(this)) return
    this.dueMs = dueMs
    this.parts.bodies.add(this)
  }
  /** Keeps the share during the commit, unless the commit would have to wait for the lock. */
  keepFor(writes: WriteBuffer): void {
    const isBlocked =
      this.needs.keys.some((key) => writes.find(key) !== undefined) ||
      this.group.reserved.some((range) => writesInto(writes.mutations(), range))
    if (isBlocked) this.release()
    else this.parts.bodies.delete(this)
  }
  onDue(): void {
    this.release()
  }
  abandon(): void {
    this.release()
  }

  /** Releases the share, and with the last share the lock. It is safe to call this more than once. */
  release(): void {
    const { group, id, parts } = this
    if (!group.members.delete(this)) return
    parts.bodies.delete(this)
    this.onWaitEnded?.()
    if (group.members.size > 0) return
    group.lock.release()
    group.locking?.interruptUnsafe()
    if (parts.sharedLocks.get(id) === group) parts.sharedLocks.delete(id)
  }
}
