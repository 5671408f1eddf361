/**
 * The keys of collections, queues, counters and locks, as far as rights need them. `database/src/format/layout.ts` defines them, and a server
 * does not import that package; `tests/product/namedRights.system.test.ts` uses both together.
 *
 * Some keys belong to a collection or a counter, but lie among those of all others. A client has the same right for such a key as
 * for its owner:
 *
 *    ("", 2, time, name, ...key)   the expiry of a row            (name, 0, ...key)
 *    ("", 3, name)                 the lock for filling indexes   all keys of the collection
 *    ("", 4, ...key)               the expiry of a counter        ("", 0, ...key)
 *    ("", 5, time, ...key)         the same, by time              ("", 0, ...key)
 */
import { type KeyRange, nextKey } from "@reefkv/wire"

/** Bytes of the tuple encoding. A string ends with a zero byte; a zero byte within it is followed by `escapeByte`. */
const stringCode = 0x02
const zeroCode = 0x14
const smallIntegerCode = 0x15
const doubleCode = 0x21
const doubleLength = 9
const escapeByte = 0xff

const kinds = { lock: 1, rowExpiry: 2, filler: 3, counterExpiry: 4, counterDue: 5 } as const

const headOf = (kind: number): Uint8Array => Uint8Array.of(stringCode, 0, smallIntegerCode, kind)
const headLength = headOf(kinds.lock).length
const countersHead = Uint8Array.of(stringCode, 0, zeroCode)

const joined = (...parts: ReadonlyArray<Uint8Array>): Uint8Array => Buffer.concat(parts)

const packedName = (name: string): Uint8Array => {
  if (name === "" || !name.isWellFormed()) throw new Error(`${JSON.stringify(name)} cannot be a name`)
  const bytes = [...Buffer.from(name)].flatMap((byte) => (byte === 0 ? [0, escapeByte] : [byte]))
  return Uint8Array.from([stringCode, ...bytes, 0])
}

/**
 * The range of all tuples that begin with `start`. The range ends at `escapeByte`, with which no tuple part begins.
 * That excludes longer names that continue with an escaped zero byte.
 */
const tuplesWith = (start: Uint8Array): KeyRange => ({ start, end: joined(start, Uint8Array.of(escapeByte)) })

/**
 * The keys of a collection, or of a queue, which is stored as a collection. Like `counterKeys` and `lockKeys`, throws
 * an Error for an invalid name.
 */
export const collectionKeys = (name: string): KeyRange => tuplesWith(packedName(name))
/** The keys of the counters whose key has `name` as its first part. `lockKeys` selects locks by the same rule. */
export const counterKeys = (name: string): KeyRange => tuplesWith(joined(countersHead, packedName(name)))
export const lockKeys = (name: string): KeyRange => tuplesWith(joined(headOf(kinds.lock), packedName(name)))

/**
 * The ranges that list the expiries of all rows and counters, ordered by time. Each client scans these lists to delete
 * expired data, and sees only the entries for which it has the right.
 */
export const expiryLists: ReadonlyArray<KeyRange> = [kinds.rowExpiry, kinds.counterDue].map(headOf).map(tuplesWith)

/** The range of all keys that can own another key. Each of them begins with a packed string. */
export const ownerKeys: KeyRange = { start: Uint8Array.of(stringCode), end: Uint8Array.of(stringCode + 1) }
/** All keys that can have an owner. */
export const ownedKeys: ReadonlyArray<KeyRange> = [kinds.rowExpiry, kinds.filler, kinds.counterExpiry, kinds.counterDue]
  .map(headOf)
  .map(tuplesWith)

/**
 * Returns the length of the packed string at the start of `bytes`, or undefined if there is no such string or it is
 * empty.
 */
const nameLengthIn = (bytes: Uint8Array): number | undefined => {
  if (bytes[0] !== stringCode) return undefined
  let end = bytes.indexOf(0)
  while (end >= 0 && bytes[end + 1] === escapeByte) end = bytes.indexOf(0, end + 1)
  return end > 1 ? end + 1 : undefined
}

/**
 * Returns the owner of `key`: the keys whose access right also applies to `key`. Returns undefined for ordinary keys,
 * which have no owner. `from` is the length of the keyspace prefix.
 */
export const ownerOf = (key: Uint8Array, from: number): KeyRange | undefined => {
  if (key[from] !== stringCode || key[from + 1] !== 0 || key[from + 2] !== smallIntegerCode) return undefined
  const prefix = key.subarray(0, from)
  const rest = key.subarray(from + headLength)
  const afterTime = rest[0] === doubleCode && rest.length > doubleLength ? rest.subarray(doubleLength) : undefined
  const only = (...parts: ReadonlyArray<Uint8Array>): KeyRange => {
    const start = joined(prefix, ...parts)
    return { start, end: nextKey(start) }
  }
  switch (key[from + headLength - 1]) {
    case kinds.rowExpiry: {
      const length = afterTime && nameLengthIn(afterTime)
      if (afterTime === undefined || length === undefined) return undefined
      return only(afterTime.subarray(0, length), Uint8Array.of(zeroCode), afterTime.subarray(length))
    }
    case kinds.filler:
      return nameLengthIn(rest) === rest.length ? tuplesWith(joined(prefix, rest)) : undefined
    case kinds.counterExpiry:
      return only(countersHead, rest)
    case kinds.counterDue:
      return afterTime && only(countersHead, afterTime)
    default:
      return undefined
  }
}
