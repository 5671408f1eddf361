/** The two commands that can commit a transaction: KvPrewrite and KvCommit. */
import { composeTimestamp, EMPTY, equalBytes, type KeyCodec, kvrpcpb, mapKey, StoreFeature } from "@reefkv/wire"
import { encodeKeys, type KeyItem, type Range } from "../../contract/keys.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import { forItems, onLocks } from "../requests/commands.ts"
import { type CommitPlan, type OnlyRead, protocolOf } from "./CommitPlan.ts"
import { noteLostReply } from "./settle.ts"

const { Assertion, AssertionLevel, Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb

/**
 * How far beyond `minCommitTs` the store validates absence conditions, since the client cannot know the commit
 * timestamp in advance. If the store needs a later commit timestamp, it only locks the keys.
 */
const absenceLead = composeTimestamp(250, 0)

const checkedReads = (
  codec: KeyCodec,
  { doubtsLeft, maxCommitTs, minCommitTs }: CommitPlan,
  { emptyAt, keys, ranges, ts }: OnlyRead
): Pick<CommitPlan, "maxCommitTs"> & Pick<kvrpcpb.PrewriteRequest, "reads"> => {
  const encoded = (range: Range): kvrpcpb.KeyRange => {
    // Do not clip the range to the region. After a split, the store must notice that part of the range is no longer in
    // its region.
    const { end, start } = codec.encodeRange(range)
    return { startKey: start, endKey: end }
  }
  const leadTs = minCommitTs + absenceLead
  const latestTs = maxCommitTs < leadTs ? maxCommitTs : leadTs
  const emptyRanges = emptyAt(latestTs).map(encoded)
  return {
    maxCommitTs: emptyRanges.length === 0 ? maxCommitTs : latestTs,
    reads: {
      keys: keys.map((key) => codec.encodeKey(key)),
      ranges: ranges.map(encoded),
      readTs: ts,
      checkTs: minCommitTs - 1n,
      emptyRanges,
      noLocksInDoubt: doubtsLeft > 0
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
    assertion: mutation.mustBeAbsent ? Assertion.NotExist : Assertion.None
  }))
}

/** The store checks a locked key for its lock, and any other key for newer versions. */
const checksOf = ({ guards }: CommitPlan, mutations: ReadonlyArray<Mutation>) =>
  mutations.map(({ isLocked, key }) =>
    isLocked || guards?.has(mapKey(key)) ? Action.DO_PESSIMISTIC_CHECK : Action.DO_CONSTRAINT_CHECK
  )

const expectedLocksOf = ({ guards, lockedAt }: CommitPlan, mutations: ReadonlyArray<Mutation>) =>
  mutations.flatMap(({ key }, index) => {
    const id = mapKey(key)
    const expectedForUpdateTs = guards?.get(id) ?? lockedAt?.get(id)
    return expectedForUpdateTs === undefined ? [] : { index, expectedForUpdateTs }
  })

/**
 * Builds a prewrite. With async commit, the lock of the primary key lists all other keys. A lost reply is only noted if
 * the prewrite can commit the transaction.
 */
export const prewriteCommand = (codec: KeyCodec, items: ReadonlyArray<Mutation>, plan: CommitPlan) =>
  forItems(
    "prewrite",
    items,
    ({ context }, taken, isRetryRequest) => {
      if (taken.length < plan.mutations.length) plan.wasDivided = true
      const protocol = protocolOf(plan, taken.length)
      const isOnePhase = protocol === "onePhase"
      const useAsyncCommit = protocol === "asyncCommit"
      const checked = isOnePhase && plan.onlyRead !== undefined ? checkedReads(codec, plan, plan.onlyRead) : undefined
      const isPrimary = ({ key }: KeyItem): boolean => equalBytes(key, plan.primary)
      return kvrpcpb.PrewriteRequest.create({
        context: isRetryRequest ? { ...context, isRetryRequest } : context,
        mutations: inRequest(codec, taken),
        assertionLevel: taken.some(({ mustBeAbsent }) => mustBeAbsent) ? AssertionLevel.Strict : AssertionLevel.Off,
        primaryLock: codec.encodeKey(plan.primary),
        startVersion: plan.startTs,
        lockTtl: plan.lockTtlMs,
        txnSize: BigInt(plan.mutations.length),
        // Send 0n if reads must be validated, because readers cannot push a lock without a `minCommitTs`. Each push
        // would repeat the validation, so with busy readers the commit might never finish.
        minCommitTs: plan.checksReads ? 0n : plan.minCommitTs,
        maxCommitTs: (checked ?? plan).maxCommitTs,
        forUpdateTs: plan.forUpdateTs ?? 0n,
        pessimisticActions: plan.forUpdateTs === undefined ? [] : checksOf(plan, taken),
        forUpdateTsConstraints: plan.guards || plan.lockedAt ? expectedLocksOf(plan, taken) : [],
        // `reads` asks for one phase too. A store that does not know that field must not commit without the check.
        tryOnePc: isOnePhase && !plan.checksReads,
        reads: checked?.reads,
        takesTimestamp: plan.takesTimestamp,
        useAsyncCommit,
        secondaries:
          useAsyncCommit && taken.some(isPrimary)
            ? plan.mutations.filter((one) => !isPrimary(one)).map(({ key }) => codec.encodeKey(key))
            : []
      })
    },
    plan.mayCommitInPrewrite ? noteLostReply(plan) : onLocks,
    plan.takesTimestamp ? takingTimestamp : undefined
  )

export const commitCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>,
  plan: CommitPlan,
  commitVersion: bigint
) =>
  forItems(
    "commit",
    items,
    ({ context }, taken) =>
      kvrpcpb.CommitRequest.create({
        context,
        keys: encodeKeys(codec, taken),
        startVersion: plan.startTs,
        commitVersion
      }),
    noteLostReply(plan)
  )
