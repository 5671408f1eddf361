/** The two commands that can commit a transaction: KvPrewrite and KvCommit. */
import { composeTimestamp, EMPTY, equalBytes, type KeyCodec, kvrpcpb, mapKey } from "@reefkv/wire"
import { StoreFeature } from "@reefkv/wire/internal"
import { encodeKeys, type KeyItem, type Range } from "../../contract/keys.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { forItems, type Kind, onLocks, type Writing } from "../requests/commands.ts"

const { Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb

/** What a serializable transaction has read at `ts`, apart from the single keys that it writes. */
export interface OnlyRead {
  readonly ts: bigint
  readonly keys: ReadonlyArray<Uint8Array>
  readonly ranges: ReadonlyArray<Range>
  /**
   * Returns the ranges that must be empty for the transaction's absence conditions (ReadSet.ts) to hold up to the
   * commit timestamp `ts`.
   */
  readonly emptyAt: (ts: bigint) => ReadonlyArray<Range>
}

export interface Prewriting extends Writing {
  /** All mutations of the transaction. */
  readonly mutations: ReadonlyArray<Mutation>
  /** The lowest allowed commit timestamp. */
  minCommitTs: bigint
  /**
   * True if each store must obtain a fresh timestamp and raise `minCommitTs`, which dates from before the commit began.
   * See storeTimestamp.ts.
   */
  takesTimestamp: boolean
  /**
   * The highest commit timestamp that the stores may choose, or 0n for no limit. If they would need a higher one, they
   * only lock the keys and leave the commit to the client.
   */
  maxCommitTs: bigint
  /**
   * True if the transaction can commit without a second phase. Either its keys fit into the lock of the primary key, or
   * it is sent as one large request (largeOnePhase.ts).
   */
  readonly isSmall: boolean
  /**
   * True only if the stores are known to be ReefKV's. On TiKV, a client that does not support async commit could roll
   * back a transaction that has committed that way.
   */
  readonly allowsAsyncCommit: boolean
  /** True if the transaction has recorded reads, which must be validated before its primary key is committed. */
  readonly checksReads: boolean
  /**
   * The reads that the store can validate itself, so that it can commit in one phase. It is only set with
   * `checksReads`.
   */
  readonly onlyRead?: OnlyRead | undefined
  /**
   * The expected `forUpdateTs` of each rerun lock (RerunLock.ts), indexed by `mapKey`. If the store still has the lock
   * with that value, the key has not been written since the rerun's snapshot. 0n means that any lock of the transaction
   * proves this.
   */
  readonly guards: Map<string, bigint> | undefined
  /**
   * The `forUpdateTs` of each lock that the body took, which the store compares with the lock that it has. This is only
   * set for TiKV. TiKV can lose a lock, and a delayed duplicate of the lock request could then take it again after
   * another transaction's write. Source: tikv `actions/prewrite.rs`, `check_lock`.
   */
  readonly lockedAt: ReadonlyMap<string, bigint> | undefined
  /** Set when a request that can commit the transaction has got no answer. */
  hasLostAnswer: boolean
}

const noteLostAnswer = (txn: Prewriting): Kind => ({
  onUncertain: () => {
    txn.hasLostAnswer = true
  }
})

/**
 * How far beyond `minCommitTs` the store validates absence conditions, since the client cannot know the commit
 * timestamp in advance. If the store needs a later commit timestamp, it only locks the keys.
 */
const absenceLead = composeTimestamp(250, 0)

const checkedReads = (
  codec: KeyCodec,
  { maxCommitTs, minCommitTs }: Prewriting,
  { emptyAt, keys, ranges, ts }: OnlyRead
): Pick<kvrpcpb.PrewriteRequest, "maxCommitTs" | "reads"> => {
  const encoded = (range: Range): kvrpcpb.KeyRange => {
    // Do not clip the range to the region. After a split, the store must notice that part of the range is no longer in
    // its region.
    const { end, start } = codec.encodeRange(range)
    return { startKey: start, endKey: end }
  }
  const leadTs = minCommitTs + absenceLead
  const latestTs = maxCommitTs !== 0n && maxCommitTs < leadTs ? maxCommitTs : leadTs
  const emptyRanges = emptyAt(latestTs).map(encoded)
  return {
    maxCommitTs: emptyRanges.length === 0 ? maxCommitTs : latestTs,
    reads: {
      keys: keys.map((key) => codec.encodeKey(key)),
      ranges: ranges.map(encoded),
      readTs: ts,
      checkTs: minCommitTs - 1n,
      emptyRanges
    }
  }
}

const takingTimestamp = {
  feature: StoreFeature.commitTimestamp,
  declined: { regionError: undefined, value: kvrpcpb.PrewriteResponse.create({ lacksTimestamp: true }) }
}

const ops = { put: Op.Put, insert: Op.Insert, delete: Op.Del, lock: Op.Lock }

const inRequest = (codec: KeyCodec, mutations: ReadonlyArray<Mutation>): Array<kvrpcpb.Mutation> => {
  const prefixBytes = codec.encodeKey(EMPTY).length
  return mutations.map((mutation) => ({
    op: ops[mutation.op],
    key: mutation.requestKey?.(prefixBytes) ?? codec.encodeKey(mutation.key),
    value: mutation.value ?? EMPTY,
    assertion: kvrpcpb.Assertion.None
  }))
}

/**
 * Builds a prewrite. A small transaction asks for one-phase commit if all its mutations are in this request. Otherwise
 * it asks for async commit, and the lock of the primary key lists all other keys. A large transaction always needs the
 * second phase, so a lost response to its prewrite cannot mean that it has committed.
 */
export const prewriteCommand = (codec: KeyCodec, items: ReadonlyArray<Mutation>, txn: Prewriting) =>
  forItems(
    "prewrite",
    items,
    ({ context }, taken, isRetryRequest) => {
      const isWhole = txn.isSmall && taken.length === txn.mutations.length
      const useAsyncCommit = txn.isSmall && !isWhole && txn.allowsAsyncCommit
      const checked = isWhole && txn.onlyRead !== undefined ? checkedReads(codec, txn, txn.onlyRead) : undefined
      const isPessimistic = txn.forUpdateTs !== 0n
      const isPrimary = ({ key }: KeyItem): boolean => equalBytes(key, txn.primary)
      const guards = txn.guards && taken.map(({ key }) => txn.guards?.get(mapKey(key)))
      const expected = txn.lockedAt ? taken.map(({ key }, i) => guards?.[i] || txn.lockedAt?.get(mapKey(key))) : guards
      return kvrpcpb.PrewriteRequest.create({
        context: isRetryRequest ? { ...context, isRetryRequest } : context,
        mutations: inRequest(codec, taken),
        primaryLock: codec.encodeKey(txn.primary),
        startVersion: txn.startTs,
        lockTtl: txn.lockTtlMs,
        txnSize: BigInt(txn.mutations.length),
        // Send 0n if reads must be validated, because readers cannot push a lock without a `minCommitTs`. Each push
        // would repeat the validation, so with busy readers the commit might never finish.
        minCommitTs: txn.checksReads ? 0n : txn.minCommitTs,
        maxCommitTs: (checked ?? txn).maxCommitTs,
        forUpdateTs: txn.forUpdateTs,
        pessimisticActions: isPessimistic
          ? taken.map(({ isLocked }, i) =>
              isLocked || guards?.[i] !== undefined ? Action.DO_PESSIMISTIC_CHECK : Action.DO_CONSTRAINT_CHECK
            )
          : [],
        forUpdateTsConstraints:
          expected?.flatMap((ts, index) => (ts === undefined || ts === 0n ? [] : { index, expectedForUpdateTs: ts })) ??
          [],
        tryOnePc: isWhole && !txn.checksReads,
        reads: checked?.reads,
        takesTimestamp: txn.takesTimestamp,
        useAsyncCommit,
        secondaries:
          useAsyncCommit && taken.some(isPrimary)
            ? txn.mutations.filter((one) => !isPrimary(one)).map(({ key }) => codec.encodeKey(key))
            : []
      })
    },
    txn.isSmall ? noteLostAnswer(txn) : onLocks,
    txn.takesTimestamp ? takingTimestamp : undefined
  )

export const commitCommand = (codec: KeyCodec, items: ReadonlyArray<KeyItem>, txn: Prewriting, commitVersion: bigint) =>
  forItems(
    "commit",
    items,
    ({ context }, taken) =>
      kvrpcpb.CommitRequest.create({
        context,
        keys: encodeKeys(codec, taken),
        startVersion: txn.startTs,
        commitVersion
      }),
    noteLostAnswer(txn)
  )
