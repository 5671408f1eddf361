/** Counters: a bigint for each key, which can expire. */
import { checkOptions, type KvSnapshot, type StoreTransaction } from "@reefkv/client"
import { CollectionError, tooLong } from "../errors/errors.ts"
import type { KeyPart } from "../format/key.ts"
import { counterDueExtraBytes, keyBytesMax } from "../format/layout.ts"
import type { ReadSource } from "../store/ReadSource.ts"
import { partsOf, storedKey } from "../store/storedKey.ts"
import { type Duration, millisOf } from "../time/duration.ts"
import { type Change, canExpire, changeCounter, deleteStored, readCounter, readTotal } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart> | KeyPart

export interface AddOptions {
  /**
   * If this call creates the counter, the counter expires after this time, such as `"30s"` or `"5m"`. An expired
   * counter is 0, and the next `add` creates it again. The option has no effect on an existing counter, so a counter
   * that was created without a TTL never expires.
   */
  readonly ttl?: Duration
}

export const checkedChange = (key: Key, amount: bigint, options: AddOptions | undefined): Change => {
  const packed = storedKey(key, "counter")
  if (typeof amount !== "bigint") {
    const problem = `the amount must be a bigint, got ${typeof amount}`
    throw new CollectionError("invalid-value", problem, { collection: "counter", key: partsOf(key) })
  }
  if (options !== undefined) checkOptions("add", options, ["ttl"])
  const ttlMs = options?.ttl === undefined ? undefined : millisOf("add: ttl", options.ttl)
  if (ttlMs !== undefined && !canExpire(packed)) {
    const problem = tooLong("with a ttl the key", packed.length + counterDueExtraBytes, keyBytesMax)
    throw new CollectionError("invalid-key", problem, { collection: "counter" })
  }
  return { packed, amount, ttlMs, mayExpire: ttlMs !== undefined }
}

export const add = async (txn: StoreTransaction, key: Key, amount: bigint, options?: AddOptions): Promise<bigint> =>
  // Lock the counter, because concurrent transactions that add to it would otherwise conflict and retry repeatedly.
  (await changeCounter(txn, txn.getForUpdate, checkedChange(key, amount, options))) + amount

export const deleteCounter = async (txn: StoreTransaction, key: Key): Promise<boolean> =>
  deleteStored(txn, txn.getForUpdate, storedKey(key, "counter"))

export const total = async (source: ReadSource, key: Key): Promise<bigint> =>
  readTotal(source, storedKey(key, "counter"))

export const expiresIn = async (reader: KvSnapshot, key: Key): Promise<number | undefined> =>
  (await readCounter(reader, storedKey(key, "counter"))).leftMs
