/** The two commands that can commit a transaction: KvPrewrite and KvCommit. */
import { composeTimestamp, EMPTY, equalBytes, type KeyCodec, kvrpcpb, mapKey } from "@reefkv/wire"
import { StoreFeature } from "@reefkv/wire/internal"
import { encodeKeys, type KeyItem, type Range } from "../contract/keys.ts"
import { forItems, type Kind, onLocks, type Writing } from "./commands.ts"
import type { Mutation } from "./Mutation.ts"

const { Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb

/** What a serializable transaction has read at `ts`, apart from the single keys that it writes. */
export interface OnlyRead {
  readonly ts: bigint
  readonly keys: ReadonlyArray<Uint8Array>
  readonly ranges: ReadonlyArray<Range>
  /** If these ranges have no key, its absences (ReadSet.ts) hold up to that commit timestamp. */
  readonly emptyAt: (ts: bigint) => ReadonlyArray<Range>
}

export interface Prewriting extends Writing {
  /** All mutations of the transaction. */
  readonly mutations: ReadonlyArray<Mutation>
  /** The transaction does not commit before it. */
  minCommitTs: bigint
  /** `minCommitTs` is from before the commit began, so each store must raise it. See storeTimestamp.ts. */
  takesTimestamp: boolean
  /** If the stores would have to commit it later, they leave the commit to the client. 0n: no limit. */
  maxCommitTs: bigint
  /** It can commit without a second phase: its keys fit into the lock of the primary key, or see largeOnePhase.ts. */
  readonly isSmall: boolean
  /** False unless the stores are known to be ReefKV's: TiKV lets a client that does not know async commit roll one back. */
  readonly allowsAsyncCommit: boolean
  /** The transaction has recorded reads, which must be checked before its primary key is committed. */
  readonly checksReads: boolean
  /** With `checksReads`: the store can check these, and commit in one phase. */
  readonly onlyRead?: OnlyRead | undefined
  /**
   * For a rerun with locks (RerunLock.ts): the keys, by `mapKey`, that have had no write since its snapshot as long as their lock has this
   * `forUpdateTs`. 0n: any lock of the transaction proves it.
   */
  readonly guards: Map<string, bigint> | undefined
  /**
   * Only for TiKV: the `forUpdateTs` of the body's locks. It can lose a lock, and a late copy of the request would take it again after
   * another write. Source: tikv `actions/prewrite.rs`, `check_lock`.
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

/** The client cannot know the commit timestamp, so the store checks absences up to this much later. Past that it only locks. */
const absenceLead = composeTimestamp(250, 0)

const checkedReads = (
  codec: KeyCodec,
  { maxCommitTs, minCommitTs }: Prewriting,
  { emptyAt, keys, ranges, ts }: OnlyRead
): Pick<kvrpcpb.PrewriteRequest, "maxCommitTs" | "reads"> => {
  const encoded = (range: Range): kvrpcpb.KeyRange => {
    // Not clipped to the region: after a split, the store must see that it lacks a part.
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
 * A small transaction asks for a commit in one phase if all its mutations are in one request, and otherwise for async commit: then
 * the lock of the primary key names all other keys. A large one needs the second phase, so an unanswered prewrite has not committed.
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
        // Readers cannot push a lock without one. Each push would repeat the check, so with busy readers it might never end.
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
