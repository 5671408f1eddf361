/** The checks that a transactional request must pass before the store accesses its region. */
import { type KeyRange, keyModeOf, kvrpcpb, otherVersionAdvice, printable, TRANSACTIONS_ADVICE } from "@reefkv/wire"
import type { Environment } from "../command/Command.ts"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { checkTxnKeySize, checkValue } from "../command/sizeLimits.ts"
import { aborted } from "../mvcc/KeyFailure.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"

/**
 * The error for a request that this store cannot serve, or undefined. Raw values with a TTL and versions of transactions
 * would mix in the default family, so a store of API version V1TTL has no transactions. Source: tikv
 * `Storage::check_api_version`.
 */
export const refusalOf = (
  config: StorageConfig,
  context: kvrpcpb.Context | undefined,
  keys: ReadonlyArray<Uint8Array>
): kvrpcpb.KeyError | undefined => {
  const refuse = (abort: string) => kvrpcpb.KeyError.create({ abort })
  const { apiVersion } = config
  if (apiVersion === "V1TTL") {
    return refuse(
      `this store serves raw requests only (API version V1TTL); transactions need API version V1 or V2. ${TRANSACTIONS_ADVICE}`
    )
  }
  const asked = context?.apiVersion ?? kvrpcpb.APIVersion.V1
  if (asked !== (apiVersion === "V2" ? kvrpcpb.APIVersion.V2 : kvrpcpb.APIVersion.V1)) {
    return refuse(
      `this store serves API version ${apiVersion === "DUAL" ? "V1 (dual)" : apiVersion}, the request has API version ${asked}. ${otherVersionAdvice(apiVersion)}`
    )
  }
  for (const key of keys) {
    const tooLarge = checkTxnKeySize(config, key)
    if (tooLarge !== undefined) return refuse(tooLarge)
    if (apiVersion === "V2" && keyModeOf(key) !== "txn") {
      return refuse(`${printable(key)} does not start with 'x' and a keyspace id, as transactional keys of API V2 do`)
    }
  }
  return undefined
}

/**
 * Checks the sizes of the primary key, the secondary keys and the values that a request stores in locks. A lock whose
 * primary key is too large could never be resolved, because every request for that key is refused.
 */
export const refusalOfLocks = (
  config: StorageConfig,
  primary: Uint8Array,
  mutations: ReadonlyArray<kvrpcpb.Mutation> = [],
  secondaries: ReadonlyArray<Uint8Array> = []
): kvrpcpb.KeyError | undefined => {
  let abort = checkTxnKeySize(config, primary)
  for (const key of secondaries) abort ??= checkTxnKeySize(config, key)
  for (const { value } of mutations) abort ??= checkValue(config, value)
  return abort === undefined ? undefined : kvrpcpb.KeyError.create({ abort })
}

/**
 * Like `refusalOf`, but also refuses a read below the GC safe point. For a scan, `range` is the scanned range and
 * `keys` are its bounds.
 */
export const refusalOfRead = (
  { config, txnMemory }: Environment,
  context: kvrpcpb.Context | undefined,
  keys: ReadonlyArray<Uint8Array>,
  ts: bigint,
  range?: KeyRange
): kvrpcpb.KeyError | undefined => {
  const refusal = refusalOf(config, context, keys)
  if (refusal !== undefined) return refusal
  const { safePoints } = txnMemory
  const gcSafePoint = ts >= safePoints.highest ? 0n : range ? safePoints.ofRange(range) : safePoints.ofKeys(keys)
  if (ts >= gcSafePoint) {
    txnMemory.onUse(ts, range?.start ?? keys[0])
    return undefined
  }
  const abort = `the data at timestamp ${ts} was garbage collected: reads must be at ${gcSafePoint} or later`
  return kvrpcpb.KeyError.create({ abort })
}

/**
 * Throws KeyFailure if a transaction that began below the GC safe point is about to write. The records that would show
 * its conflicts, or its own rollback, may have been deleted. A duplicate request that writes nothing still gets its
 * normal reply.
 */
export const checkStart = (
  { startTs, writes }: MvccTxn,
  { safePoints }: TxnMemory,
  mutations: ReadonlyArray<kvrpcpb.Mutation>
): void => {
  if (startTs >= safePoints.highest || writes.length === 0) return
  const safePoint = safePoints.ofKeys(mutations.map(({ key }) => key))
  if (startTs >= safePoint) return
  throw aborted(
    `the data at timestamp ${startTs} was garbage collected: transactions must begin at ${safePoint} or later`
  )
}

/**
 * Builds the error fields for a multi-key read that fails as a whole. The error is also put in the first pair, because
 * TiKV's Rust client looks for errors only in the pairs, and would otherwise see an empty result. Source: tikv
 * `future_scan` and `future_batch_get`.
 */
export const failedPairs = (
  error: kvrpcpb.KeyError
): { readonly error: kvrpcpb.KeyError; readonly pairs: Array<kvrpcpb.KvPair> } => ({
  error,
  pairs: [kvrpcpb.KvPair.create({ error })]
})
