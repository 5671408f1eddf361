/** Estimates the sizes of a store's replies and their parts without encoding them. */
import { encodedListOf } from "./codec/EncodedList.ts"
import type { KeyError, KvPair, LockInfo } from "./generated/kvrpcpb.ts"

/** The allowance for the field numbers, lengths and timestamps of a reply, or of one element in a reply. */
const smallBytes = 16
/** The fixed overhead that `pairBytes` adds to the sizes of the key, the value and the error. */
export const PAIR_BYTES = smallBytes

export const lockBytes = ({ key, primaryLock, secondaries }: LockInfo): number =>
  secondaries.reduce((sum, one) => sum + one.length, 4 * smallBytes + key.length + primaryLock.length)

const errorBytes = (error: KeyError | undefined): number => (error?.locked === undefined ? 0 : lockBytes(error.locked))

/** Estimates the size of a pair. The error is included because, for a locked key, it contains the lock. */
export const pairBytes = ({ error, key, value }: KvPair): number =>
  smallBytes + key.length + value.length + errorBytes(error)

/** The fields of replies that can be large. */
interface AnyReply {
  readonly value?: Uint8Array
  readonly values?: ReadonlyArray<Uint8Array>
  readonly results?: ReadonlyArray<{ readonly value: Uint8Array }>
  readonly pairs?: ReadonlyArray<KvPair>
  readonly kvs?: ReadonlyArray<KvPair>
  readonly locks?: ReadonlyArray<LockInfo>
  readonly errors?: ReadonlyArray<KeyError>
}

export const replyBytes = (given: object): number => {
  const reply: AnyReply = given
  if (reply.value !== undefined) return smallBytes + reply.value.length
  let bytes = smallBytes
  const encoded = encodedListOf(reply)
  if (encoded !== undefined) bytes += encoded.bytes.length
  else for (const pair of reply.pairs ?? reply.kvs ?? []) bytes += pairBytes(pair)
  if (reply.locks !== undefined) for (const lock of reply.locks) bytes += lockBytes(lock)
  if (reply.values !== undefined) for (const value of reply.values) bytes += value.length
  if (reply.errors === undefined) return bytes
  for (const error of reply.errors) bytes += errorBytes(error)
  // The reply to a pessimistic lock request can have values.
  if (reply.results !== undefined) for (const { value } of reply.results) bytes += value.length
  return bytes
}
