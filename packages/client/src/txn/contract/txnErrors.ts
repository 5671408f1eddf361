/** Creates the errors of transactions, and converts the stores' errors. */
import { codeOfText, hex, isBytes, isOverLimit, type KeyCodec, type kvrpcpb, printable } from "@reefkv/wire"
import { explained, invalidArgument, KvError, reasonOfText } from "../../contract/KvError.ts"
import { withVersionAdvice } from "../../keyForm/refusals.ts"

/**
 * Returns true if the store refused the request because of access rights or a size limit. If a transaction holds locks,
 * any other abort error means that it has lost them.
 */
export const isAboutRequest = ({ abort }: kvrpcpb.KeyError): boolean =>
  reasonOfText(abort) === "denied" || isOverLimit(abort)

/** Converts a store's non-retryable KeyError to a KvError. */
export const refusalOf = (error: kvrpcpb.KeyError): KvError =>
  new KvError({
    reason: reasonOfText(error.abort),
    code: codeOfText(error.abort),
    message: `transaction: ${withVersionAdvice(explained(error.abort)) || error.retryable || shownError(error)}`
  })

/** Removes the escapes of JSON, so that a key looks as in all other errors. */
const shownError = (error: kvrpcpb.KeyError): string =>
  JSON.stringify(error, (_, part) =>
    typeof part === "bigint" ? String(part) : isBytes(part) ? printable(part) : part
  ).replace(/\\(["\\])/g, "$1")

export const hasEnded = (): KvError =>
  invalidArgument(
    "the transaction has ended; is an `await` missing in its body? This call came too late: the transaction went on without it, or has failed"
  )

export const existsAlready = (key: Uint8Array): KvError => {
  const message = `transaction: ${printable(key)} already exists, so it cannot be inserted`
  return new KvError({ reason: "exists", message, keyHex: hex(key) })
}

export const conflictAt = (key: Uint8Array | undefined, why: string): KvError => {
  const where = key === undefined ? "" : ` ${printable(key)}`
  return new KvError({
    reason: "conflict",
    message: `transaction:${where} ${why}; nothing was written`,
    ...(key === undefined ? {} : { keyHex: hex(key) })
  })
}

/**
 * The conflict of an attempt that has read a row or counter which expired before the commit. It has no `key`, because
 * the next attempt would lock or reserve that key, and neither stops an expiry.
 */
export class ExpiredRead extends KvError {
  readonly expiredKey: Uint8Array

  constructor(expiredKey: Uint8Array) {
    super({
      reason: "conflict",
      message: "transaction: what it has read expired before the commit; nothing was written"
    })
    this.expiredKey = expiredKey
  }
}

/** Returns the key of a prewrite that met this lock because the key is reserved, and otherwise undefined. */
export const reservedKeyOf = (codec: KeyCodec, { reservedKey }: kvrpcpb.LockInfo): Uint8Array | undefined =>
  reservedKey.length === 0 ? undefined : codec.decodeKey(reservedKey)

export const reservedAt = (key: Uint8Array): KvError =>
  conflictAt(key, "had to wait for another transaction, which has reserved a range that it reads")

/**
 * Creates the error that makes the function run again, after it inserted keys without first reading them
 * (`presumeAbsence`), or started at a spare timestamp (`startAtSpare`).
 */
export const mustRead = (): KvError => conflictAt(undefined, "must read the keys that it has presumed absent")
