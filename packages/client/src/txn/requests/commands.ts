/** Builds the transactional commands, each for one region. All are idempotent, so they can be retried. */
import {
  CHECK_SOURCE,
  GIVEN_SOURCE,
  type KeyCodec,
  kvrpcpb,
  mapKey,
  RERUN_SOURCE,
  RESOLVER_SOURCE,
  TIMESTAMP_MAX
} from "@reefkv/wire"
import { encodeKeys, type KeyItem, type Range, requestBounds } from "../../contract/keys.ts"
import { type BatchCommand, batchCommand, type Command, type RegionReply } from "../../routing/Command.ts"
import type { CachedRegion } from "../../routing/RegionCache.ts"
import type { PageLimitNow, PageOptions } from "../../scan/pages.ts"
import type { BatchedRequest, ReplyOf, RequestOf } from "../../store/BatchLane.ts"

const { Op, PessimisticLockWakeUpMode: WakeUpMode } = kvrpcpb

type TxnName =
  | "get"
  | "batchGet"
  | "scan"
  | "read"
  | "prewrite"
  | "commit"
  | "batchRollback"
  | "pessimisticLock"
  | "pessimisticRollback"
  | "txnHeartBeat"
  | "checkTxnStatus"
  | "checkSecondaryLocks"
  | "resolveLock"
  | "scanLock"

/**
 * A transactional reply and its region error. The whole reply is passed on, because its other errors are structured
 * rather than plain text.
 */
export interface TxnReply<Name extends TxnName> extends RegionReply {
  readonly value: ReplyOf<Name>
}

export const commandFor = <Name extends TxnName>(
  name: Name,
  key: Uint8Array,
  request: (region: CachedRegion) => RequestOf<Name>,
  { before = false, write = true, isReplicaRead = false, onUncertain }: Kind = {},
  extension?: Command<TxnReply<Name>>["extension"]
): Command<TxnReply<Name>> => ({
  name,
  key,
  before,
  write,
  isReplicaRead,
  resend: true,
  onUncertain,
  extension,
  transport: {
    kind: "batch",
    request: (region) => ({ case: name, value: request(region) }) as BatchedRequest,
    replyIn: (reply) => {
      if (reply.case !== name) return undefined
      // `case` is the name of the command, so the value has its type.
      const value = reply.value as ReplyOf<Name>
      return { regionError: value.regionError, value }
    }
  }
})
export interface Kind {
  readonly before?: boolean
  readonly write?: boolean
  readonly isReplicaRead?: boolean
  readonly onUncertain?: (() => void) | undefined
}

/**
 * The kind of the commands that take, extend or remove locks, or end another transaction. They commit none of the
 * caller's writes, so a lost response does not make the call `undetermined`.
 */
export const onLocks: Kind = { write: false }

/**
 * Marks a request as coming from a client that determines a transaction's outcome itself. The store then need not
 * consult other regions before a rollback.
 */
const asResolver = (context: kvrpcpb.Context): kvrpcpb.Context => ({ ...context, requestSource: RESOLVER_SOURCE })

/** Builds a command for the items that are in the same region as the first item. See BatchCommand. */
export const forItems = <Name extends TxnName, Item extends KeyItem>(
  name: Name,
  items: ReadonlyArray<Item>,
  request: (region: CachedRegion, items: ReadonlyArray<Item>, isSentAgain: boolean) => RequestOf<Name>,
  kind?: Kind,
  extension?: Command<TxnReply<Name>>["extension"]
): BatchCommand<TxnReply<Name>, Item> => {
  let requests = 0
  return batchCommand(items, (key, take) =>
    commandFor(name, key, (region) => request(region, take(region), requests++ > 0), kind, extension)
  )
}

/**
 * Removes duplicate keys, because TiKV panics if one request locks or resolves a key twice. Source: tikv
 * `resolved_ts/src/cmd.rs`, `group_row_changes`.
 */
export const withoutRepeats = (items: ReadonlyArray<KeyItem>): ReadonlyArray<KeyItem> =>
  items.length < 2 ? items : [...new Map(items.map((item) => [mapKey(item.key), item])).values()]

// ---- reads

/**
 * The timestamp and options of a read. `ignored` lists the transactions that were rolled back or will commit after
 * `ts`. `committed` lists the transactions that committed before `ts`, and whose locks still exist. Both sets hold
 * start timestamps.
 */
export interface ReadPoint {
  readonly ts: bigint
  readonly committed: ReadonlySet<bigint>
  readonly ignored: ReadonlySet<bigint>
  readonly isReplicaRead: boolean
  /**
   * True if the program supplied the timestamp. Such a timestamp is usually in the past, so a follower may have all
   * data up to it. See GIVEN_SOURCE.
   */
  readonly isStale: boolean
  /**
   * True if only the first attempt should ask for a stale read, because even a TiKV leader refuses one while it has no
   * lease.
   */
  readonly isStaleOnce?: boolean
  /** True if the read validates an earlier read of a transaction. See CHECK_SOURCE. */
  readonly isCheck?: boolean
}
const none: ReadonlySet<bigint> = new Set()
/** Returns the options for a read from the leader that ignores no locks. */
export const plainRead = (ts: bigint): ReadPoint => ({
  ts,
  committed: none,
  ignored: none,
  isReplicaRead: false,
  isStale: false
})

/** As `plainRead`, for a timestamp that may not be from the scheduler. */
export const givenRead = (ts: bigint): ReadPoint => ({ ...plainRead(ts), isStale: true })

const kindOf = ({ isReplicaRead }: ReadPoint): Kind => ({ write: false, isReplicaRead })
export const reading = (
  { context }: Pick<CachedRegion, "context">,
  { committed, ignored, isCheck, isReplicaRead, isStale, isStaleOnce }: ReadPoint
): kvrpcpb.Context => {
  const staleRead = isReplicaRead && isStale && (!isStaleOnce || context.replicaRead)
  return ignored.size === 0 && committed.size === 0 && !isStale
    ? context
    : {
        ...context,
        resolvedLocks: [...ignored],
        committedLocks: [...committed],
        staleRead,
        ...(isStale && { requestSource: GIVEN_SOURCE }),
        ...(isCheck && { requestSource: CHECK_SOURCE })
      }
}

export const getRequest = (codec: KeyCodec, key: Uint8Array, at: ReadPoint, region: CachedRegion): kvrpcpb.GetRequest =>
  kvrpcpb.GetRequest.create({ context: reading(region, at), key: codec.encodeKey(key), version: at.ts })

export const getCommand = (codec: KeyCodec, key: Uint8Array, at: ReadPoint) =>
  commandFor("get", key, (region) => getRequest(codec, key, at, region), kindOf(at))

/**
 * Builds a Get that also returns the commit timestamp. The store then never takes the value from a lock, because a lock
 * has no commit timestamp.
 */
export const commitTsCommand = (codec: KeyCodec, key: Uint8Array, at: ReadPoint) =>
  commandFor("get", key, (region) => ({ ...getRequest(codec, key, at, region), needCommitTs: true }), kindOf(at))

export const batchGetCommand = (codec: KeyCodec, items: ReadonlyArray<KeyItem>, at: ReadPoint, page?: PageLimitNow) =>
  forItems(
    "batchGet",
    items,
    (region, taken) =>
      kvrpcpb.BatchGetRequest.create({
        context: reading(region, at),
        keys: encodeKeys(codec, taken),
        version: at.ts,
        page: page?.()
      }),
    kindOf(at)
  )

/** The options of a scan page, including the fields that may only be sent to ReefKV's stores. */
export type TxnPageOptions = PageOptions & Partial<Pick<kvrpcpb.ScanRequest, "countLimit" | "showsReadable">>

/**
 * Builds a Scan for the first `limit` pairs of the range, in the region that contains the range's start. A reverse scan
 * reads the last pairs, in the region that contains the range's end.
 */
export const scanCommand = (
  codec: KeyCodec,
  range: Range,
  at: ReadPoint,
  { countLimit = 0, keysOnly, limit, reverse, showsReadable = false }: TxnPageOptions,
  page?: PageLimitNow
) =>
  commandFor(
    "scan",
    reverse ? range.end : range.start,
    (region) =>
      kvrpcpb.ScanRequest.create({
        context: reading(region, at),
        ...requestBounds(codec, region, range, reverse),
        limit,
        version: at.ts,
        keyOnly: keysOnly,
        reverse,
        countLimit,
        showsReadable,
        page: page?.()
      }),
    { ...kindOf(at), before: reverse }
  )

// ---- writes of a transaction

/** What the requests of one transaction have in common. */
export interface Writing {
  readonly startTs: bigint
  readonly primary: Uint8Array
  /** Milliseconds from the start of the transaction until its locks expire. */
  readonly lockTtlMs: number
  /** The newest timestamp at which the transaction has locked keys, if it has locked any. */
  readonly forUpdateTs: bigint | undefined
}

export const rollbackCommand = (codec: KeyCodec, items: ReadonlyArray<KeyItem>, startVersion: bigint) =>
  forItems("batchRollback", items, ({ context }, taken) =>
    kvrpcpb.BatchRollbackRequest.create({ context: asResolver(context), keys: encodeKeys(codec, taken), startVersion })
  )

export interface Locking extends Writing {
  readonly forUpdateTs: bigint
  /**
   * The lowest commit timestamp that the lock allows. The prewrite keeps this minimum. Readers may raise it, but cannot
   * push a lock that has none; see `prewriteCommand`.
   */
  readonly minCommitTs?: bigint | undefined
  /**
   * How long the store waits for the locks of other transactions, capped at one second. With a negative value it does
   * not wait.
   */
  readonly waitMs: number
  /**
   * If true, the key is locked even if it has a version newer than `forUpdateTs`, which saves a second request after
   * each wait. Stores support this only for requests with a single key. In all other cases a newer version is a
   * conflict; see RERUN_SOURCE.
   */
  readonly takesNewer: boolean
  /** True if the transaction holds no lock and gets none during this wait, which then cannot be in a deadlock. */
  readonly isFirstLock: boolean
  /** If true, the reply says only which keys exist, without their values. */
  readonly omitsValues?: boolean
  /** The ranges in which other transactions should not write while the key is locked. See reservedRanges.ts. */
  readonly reserved?: ReadonlyArray<Range>
}

/** Locks the keys and returns their values. */
export const pessimisticLockCommand = (codec: KeyCodec, items: ReadonlyArray<KeyItem>, txn: Locking) =>
  forItems(
    "pessimisticLock",
    items,
    ({ context }, taken) =>
      kvrpcpb.PessimisticLockRequest.create({
        context: txn.takesNewer ? context : { ...context, requestSource: RERUN_SOURCE },
        mutations: taken.map(({ key }) =>
          kvrpcpb.Mutation.create({ op: Op.PessimisticLock, key: codec.encodeKey(key) })
        ),
        primaryLock: codec.encodeKey(txn.primary),
        startVersion: txn.startTs,
        lockTtl: txn.lockTtlMs,
        forUpdateTs: txn.forUpdateTs,
        minCommitTs: txn.minCommitTs ?? 0n,
        waitTimeout: BigInt(txn.waitMs),
        isFirstLock: txn.isFirstLock,
        returnValues: txn.omitsValues !== true,
        checkExistence: txn.omitsValues === true,
        reserved: (txn.reserved ?? []).map((range) => requestBounds(codec, range, range)),
        wakeUpMode: txn.takesNewer && taken.length === 1 ? WakeUpMode.WakeUpModeForceLock : WakeUpMode.WakeUpModeNormal
      }),
    onLocks
  )

/** Removes pessimistic locks of the transaction `startVersion` that were taken up to `forUpdateTs`. */
export const unlockCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>,
  startVersion: bigint,
  forUpdateTs: bigint
) =>
  forItems(
    "pessimisticRollback",
    items,
    ({ context }, taken) =>
      kvrpcpb.PessimisticRollbackRequest.create({
        context,
        startVersion,
        forUpdateTs,
        keys: encodeKeys(codec, taken)
      }),
    onLocks
  )

export const heartBeatCommand = (codec: KeyCodec, { lockTtlMs, primary, startTs }: Writing) =>
  commandFor(
    "txnHeartBeat",
    primary,
    ({ context }) =>
      kvrpcpb.TxnHeartBeatRequest.create({
        context,
        primaryLock: codec.encodeKey(primary),
        startVersion: startTs,
        adviseLockTtl: lockTtlMs
      }),
    onLocks
  )

// ---- locks of other transactions

/** Asks the region of the lock's primary key for the status of the lock's transaction. */
export const checkTxnStatusCommand = (
  codec: KeyCodec,
  lock: kvrpcpb.LockInfo,
  request: Pick<
    kvrpcpb.CheckTxnStatusRequest,
    "callerStartTs" | "currentTs" | "rollbackIfNotExist" | "forceSyncCommit" | "resolvingPessimisticLock" | "waitMs"
  >
) =>
  commandFor(
    "checkTxnStatus",
    codec.decodeKey(lock.primaryLock),
    ({ context }) =>
      kvrpcpb.CheckTxnStatusRequest.create({
        ...request,
        context: asResolver(context),
        primaryKey: lock.primaryLock,
        lockTs: lock.lockVersion,
        verifyIsPrimary: true
      }),
    onLocks
  )

export const checkSecondaryLocksCommand = (codec: KeyCodec, items: ReadonlyArray<KeyItem>, startVersion: bigint) =>
  forItems(
    "checkSecondaryLocks",
    items,
    ({ context }, taken) =>
      kvrpcpb.CheckSecondaryLocksRequest.create({ context, keys: encodeKeys(codec, taken), startVersion }),
    onLocks
  )

/** Scans the range for the first `limit` locks whose transactions began at or before `maxVersion`. */
export const scanLockCommand = (codec: KeyCodec, range: Range, maxVersion: bigint, limit: number) =>
  commandFor(
    "scanLock",
    range.start,
    (region) =>
      kvrpcpb.ScanLockRequest.create({
        context: region.context,
        ...requestBounds(codec, region, range),
        maxVersion,
        limit
      }),
    { write: false }
  )

/** As `resolveLocksCommand`, for all locks of the transaction in the region of `key`. */
export const resolveRegionCommand = (key: Uint8Array, startVersion: bigint, commitVersion: bigint) =>
  commandFor(
    "resolveLock",
    key,
    ({ context }) => kvrpcpb.ResolveLockRequest.create({ context: asResolver(context), startVersion, commitVersion }),
    onLocks
  )

/**
 * As `unlockCommand`, for the whole region of `key`. `lockedAt` is the `forUpdateTs` of a lock that has ended, or 0n if
 * it is unknown. Later locks stay, because the transaction may still be running with another primary key.
 */
export const unlockRegionCommand = (key: Uint8Array, startVersion: bigint, lockedAt: bigint) =>
  commandFor(
    "pessimisticRollback",
    key,
    ({ context }) =>
      kvrpcpb.PessimisticRollbackRequest.create({ context, startVersion, forUpdateTs: lockedAt || TIMESTAMP_MAX }),
    onLocks
  )

/** Commits or rolls back the given locks of a transaction. A `commitVersion` of 0n means a rollback. */
export const resolveLocksCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>,
  startVersion: bigint,
  commitVersion: bigint
) =>
  forItems(
    "resolveLock",
    items,
    ({ context }, taken) =>
      kvrpcpb.ResolveLockRequest.create({
        context: asResolver(context),
        startVersion,
        commitVersion,
        keys: encodeKeys(codec, taken)
      }),
    onLocks
  )
