/**
 * Resolves the locks that hold back the GC safe point, a resolved timestamp or a rollback. The status at the
 * transaction's primary key decides the outcome, as it does for a client that meets a lock (mvcc/txnStatus.ts). The
 * primary key can be on another store. A transaction that still sends heartbeats keeps its locks, until the scheduler
 * reports that it has held back the safe point for too long.
 *
 * After a failure the lock remains, so the next round retries.
 */
import type { RegionWithLeader, RouterService } from "@reefkv/core"
import {
  compareBytes,
  epochOf,
  equalBytes,
  findPeerById,
  kvrpcpb,
  type metapb,
  physicalMsOf,
  RESOLVER_SOURCE,
  regionContains,
  TIMESTAMP_MAX
} from "@reefkv/wire"
import { Effect } from "effect"
import type { Command, CommandRequest } from "../command/Command.ts"
import { type KeyFilter, setKeyFilter } from "../command/keyFilter.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import type { OtherStores } from "../runner/OtherStores.ts"
import type { Runner } from "../runner/Runner.ts"
import { kvPessimisticRollback } from "../txn/pessimisticRollback.ts"
import { kvResolveLock } from "../txn/resolveLock.ts"
import { kvCheckSecondaryLocks, kvCheckTxnStatus } from "../txn/txnStatus.ts"
import type { LockSample } from "./ResolvedRanges.ts"

export type FindRegion = (key: Uint8Array) => Effect.Effect<RegionWithLeader | undefined, unknown>

/**
 * The outcome of a transaction: its commit timestamp, or 0n for a rollback. It is undefined if the transaction is
 * running or its status is unknown.
 */
type End = bigint | undefined

/**
 * How to end an async commit that has all its locks, and no committed key. Its client may have reported success, so it must commit,
 * unless the commit is known to have failed.
 */
export type IfLocked = "commit" | "rollback"

interface Reply {
  readonly regionError: unknown
}

/**
 * Selects the locks that name `primary`. A transaction can give up one primary key and continue with another, so the
 * status at a primary key says nothing about the pessimistic locks that name another.
 */
const withPrimary =
  (primary: Uint8Array, filter: KeyFilter | undefined): KeyFilter =>
  (key, lock) =>
    lock !== undefined && equalBytes(lock.primary, primary) && filter?.(key, lock) !== false

export class OldLocks {
  /** How often the locks of a transaction in a region were resolved since the store's start. */
  resolved = 0
  private readonly router: RouterService
  private readonly runner: Runner
  private readonly others: OtherStores
  private readonly findRegion: FindRegion

  constructor(router: RouterService, runner: Runner, others: OtherStores, findRegion: FindRegion) {
    this.router = router
    this.runner = runner
    this.others = others
    this.findRegion = findRegion
  }

  /**
   * Resolves the transaction's locks in the region if it has ended, or has expired by `currentTs`. Passing
   * `TIMESTAMP_MAX` makes every lock count as expired.
   */
  readonly resolve = Effect.fnUntraced(
    { self: this },
    function* (region: metapb.Region, lock: LockSample, currentTs: bigint): Effect.fn.Return<void> {
      const commitVersion = yield* this.endOf(lock, currentTs, false)
      if (commitVersion === undefined) return
      const here = { region, leader: region.peers.find(({ storeId }) => storeId === this.router.storeId()) }
      yield* this.remove(here, lock, commitVersion)
    }
  )

  /**
   * Like `resolve`, but for the region that contains `key`, which another store may lead. Returns false if the locks
   * may still exist.
   */
  readonly resolveAt = Effect.fnUntraced(
    { self: this },
    function* (key: Uint8Array, lock: LockSample, currentTs: bigint): Effect.fn.Return<boolean> {
      const end = yield* this.endOf(lock, currentTs, false)
      return end !== undefined && (yield* this.remove(yield* this.locate(key), lock, end))
    }
  )

  /**
   * Ends the transaction at its primary key, even if it is still running, and returns its outcome. If `filter` excludes
   * the primary key, it only reads the status.
   */
  private end(lock: LockSample, ifLocked: IfLocked, searchMsMax: number, filter?: KeyFilter): Effect.Effect<End> {
    // Passing the timestamp 0 makes no lock count as expired, so the check changes nothing.
    const search = this.endOf(lock, filter?.(lock.primary) === false ? 0n : TIMESTAMP_MAX, false, ifLocked)
    return Effect.timeoutOrElse(search, { duration: searchMsMax, orElse: () => Effect.undefined })
  }

  /**
   * Like `end`, but also resolves the transaction's locks in the region of `key`. If a two-phase transaction was rolled
   * back, its locks are left to the caller's request, because there can be very many. `filter` is the key filter of
   * that request.
   */
  readonly decide = Effect.fnUntraced(
    { self: this },
    function* (
      key: Uint8Array,
      lock: LockRecord,
      ifLocked: IfLocked,
      searchMsMax: number,
      filter?: KeyFilter
    ): Effect.fn.Return<End> {
      const end = yield* this.end(lock, ifLocked, searchMsMax, filter)
      if (end === undefined || (end === 0n && lock.secondaries === undefined)) return end
      yield* this.remove(yield* this.locate(key), lock, end, filter)
      return end
    }
  )

  private readonly remove = Effect.fnUntraced(
    { self: this },
    function* (
      here: RegionWithLeader | undefined,
      lock: LockSample,
      commitVersion: bigint,
      filter?: KeyFilter
    ): Effect.fn.Return<boolean> {
      const startVersion = lock.startTs
      const rollback = { startVersion, forUpdateTs: TIMESTAMP_MAX }
      const reply =
        lock.type === "pessimistic"
          ? yield* this.send(here, kvPessimisticRollback, rollback, withPrimary(lock.primary, filter))
          : yield* this.send(here, kvResolveLock, { startVersion, commitVersion }, filter)
      if (reply !== undefined) this.resolved++
      return reply !== undefined && ("errors" in reply ? reply.errors.length === 0 : reply.error === undefined)
    }
  )

  private readonly endOf: (
    lock: LockSample,
    currentTs: bigint,
    forceSyncCommit: boolean,
    ifLocked?: IfLocked
  ) => Effect.Effect<End> = Effect.fnUntraced(
    { self: this },
    function* (lock: LockSample, currentTs: bigint, forceSyncCommit: boolean, ifLocked: IfLocked = "commit") {
      const { primary: primaryKey, startTs: lockTs } = lock
      const isExpired = (ttlMs: number) => physicalMsOf(lockTs) + ttlMs < physicalMsOf(currentTs)
      const isPessimistic = lock.type === "pessimistic"
      const status = yield* this.send(yield* this.locate(primaryKey), kvCheckTxnStatus, {
        primaryKey,
        lockTs,
        currentTs,
        // Roll back a missing primary lock only if this lock has expired. Until then, the request that locks the
        // primary key may still be in flight.
        rollbackIfNotExist: isExpired(lock.ttlMs),
        forceSyncCommit,
        resolvingPessimisticLock: isPessimistic,
        verifyIsPrimary: true
      })
      if (status === undefined) return undefined
      // `primaryMismatch` means that the transaction has chosen another primary key, so this pessimistic lock is a
      // leftover and can be rolled back.
      if (status.error !== undefined) return isPessimistic && status.error.primaryMismatch ? 0n : undefined
      const primary = status.lockInfo
      if (primary === undefined) return status.commitVersion
      if (!primary.useAsyncCommit || forceSyncCommit || !isExpired(status.lockTtl)) return undefined
      const end = yield* this.endOfAsyncCommit(primary, ifLocked)
      return end === "twoPhases" ? yield* this.endOf(lock, currentTs, true) : end
    }
  )

  /**
   * Determines the outcome of an async commit, which has committed if every key has its lock. Returns "twoPhases" if
   * the primary key alone must decide.
   */
  private readonly endOfAsyncCommit = Effect.fnUntraced(
    { self: this },
    function* (primary: kvrpcpb.LockInfo, ifLocked: IfLocked): Effect.fn.Return<End | "twoPhases"> {
      let commitTs = primary.minCommitTs
      let isInTwoPhases = false
      let left = primary.secondaries.toSorted(compareBytes)
      for (let first = left[0]; first !== undefined; first = left[0]) {
        const place = yield* this.locate(first)
        const keys = left.filter((key) => place !== undefined && regionContains(place.region, mvccKey(key).stored))
        if (keys[0] !== first) return undefined
        const reply = yield* this.send(place, kvCheckSecondaryLocks, { keys, startVersion: primary.lockVersion })
        if (reply === undefined || reply.error !== undefined) return undefined
        // A reply without locks contains the transaction's outcome.
        if (reply.locks.length === 0) return reply.commitTs
        for (const { minCommitTs, useAsyncCommit } of reply.locks) {
          if (!useAsyncCommit) isInTwoPhases = true
          if (minCommitTs > commitTs) commitTs = minCommitTs
        }
        left = left.slice(keys.length)
      }
      return isInTwoPhases || ifLocked === "rollback" ? "twoPhases" : yield* this.commitPrimary(primary, commitTs)
    }
  )

  /**
   * Commits the primary key of an async commit, and returns the outcome that is then recorded there. The client's
   * rollback can arrive at any time, and it begins at the primary key. The commit must begin there too, so that
   * whichever comes first decides. Otherwise a secondary key could be committed while the primary key is rolled back.
   */
  private readonly commitPrimary = Effect.fnUntraced(
    { self: this },
    function* (
      { key: primaryKey, lockVersion: lockTs }: kvrpcpb.LockInfo,
      commitVersion: bigint
    ): Effect.fn.Return<End> {
      const place = yield* this.locate(primaryKey)
      const reply = yield* this.send(place, kvResolveLock, { keys: [primaryKey], startVersion: lockTs, commitVersion })
      if (reply === undefined) return undefined
      const status = yield* this.send(place, kvCheckTxnStatus, { primaryKey, lockTs })
      return (status?.error ?? status?.lockInfo) === undefined ? status?.commitVersion : undefined
    }
  )

  private locate(user: Uint8Array): Effect.Effect<RegionWithLeader | undefined> {
    const { stored } = mvccKey(user)
    const own = this.router.regionByKey(stored)
    return own?.role === "leader"
      ? Effect.succeed({ region: own.region, leader: findPeerById(own.region, own.peerId) })
      : Effect.orElseSucceed(this.findRegion(stored), () => undefined)
  }

  /**
   * Runs a command on the region's leader, which may be another store. Returns undefined after any failure to reach it,
   * including a region error.
   */
  private send<Request extends CommandRequest, Response extends Reply>(
    place: RegionWithLeader | undefined,
    command: Command<Request, Response>,
    fields: Partial<Request>,
    filter?: KeyFilter
  ): Effect.Effect<Response | undefined> {
    if (place?.leader === undefined) return Effect.succeed(undefined)
    const { leader: peer, region } = place
    const context = kvrpcpb.Context.create({
      regionId: region.id,
      regionEpoch: epochOf(region),
      peer,
      requestSource: RESOLVER_SOURCE,
      apiVersion: this.runner.config.apiVersion === "V2" ? kvrpcpb.APIVersion.V2 : kvrpcpb.APIVersion.V1,
      clusterId: this.router.clusterId?.() ?? 0n
    })
    const request = command.method.request.create({ ...fields, context })
    if (filter !== undefined) {
      // Give up if the leader is on another store, because a key filter cannot be sent with a request.
      if (peer.storeId !== this.router.storeId()) return Effect.succeed(undefined)
      setKeyFilter(request, filter)
    }
    const reply =
      peer.storeId === this.router.storeId()
        ? Effect.callback<Response>((resume) => this.runner.run(command, request, 0, (r) => resume(Effect.succeed(r))))
        : this.others.call(peer.storeId, command.method, request)
    return Effect.map(reply, (response) => (response?.regionError === undefined ? response : undefined))
  }
}
