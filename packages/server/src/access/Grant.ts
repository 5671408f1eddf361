/** What one client may do, as it is written in the file of `security.rights-path`, or in a token. */
import { KEYSPACE_ID_MAX } from "@reefkv/wire"
import { Result, Schema } from "effect"

/** The most ranges or names in one list. The limit exists because the lists are searched for each key of a request. */
const RANGES_MAX = 256

const texts = Schema.optionalKey(Schema.Array(Schema.String).check(Schema.isMaxLength(RANGES_MAX)))

const fields = {
  /**
   * The readable key ranges, in the syntax of `parseKeyRangeText`. Keys are given as users write them, and a range
   * covers both raw and transactional keys.
   */
  read: texts,
  /** The writable key ranges. The right to write includes the right to read. */
  write: texts,
  /** The id of the keyspace with these keys, in a cluster of API V2. Default 0, the keyspace `DEFAULT`. */
  keyspace: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: KEYSPACE_ID_MAX }))),
  /** Allows everything that an administrator does: access to all keys of all keyspaces, the dashboard and `ctl`. */
  admin: Schema.optionalKey(Schema.Boolean)
}

const byName = {
  "read-collections": texts,
  "write-collections": texts,
  "read-queues": texts,
  /** Allows both sending and consuming messages. */
  "write-queues": texts,
  /** Counters and locks are named by the first part of their keys. */
  "read-counters": texts,
  "write-counters": texts,
  locks: texts
}

export const Grant = Schema.Struct({ ...fields, ...byName })
export interface Grant extends Schema.Schema.Type<typeof Grant> {}

/**
 * The grant of a certificate. `server` marks a store or a scheduler, which may do everything, including the calls that
 * are internal to the cluster.
 */
export const CertificateGrant = Schema.Struct({ ...fields, server: Schema.optionalKey(Schema.Boolean), ...byName })
export interface CertificateGrant extends Schema.Schema.Type<typeof CertificateGrant> {}

/**
 * The claims of a token. `exp` is in seconds since the epoch. Further claims, which other programs add to their tokens,
 * are ignored.
 */
export const Claims = Schema.Struct({ sub: Schema.String, exp: Schema.Number, rights: Schema.Unknown })

type Decodable = Schema.ConstraintDecoder<unknown, never>

/** Throws an Error with a message for the user, in one line. */
export const decode = <S extends Decodable>(schema: S, value: unknown): S["Type"] => {
  const decoded = Schema.decodeUnknownResult(schema)(value)
  if (Result.isFailure(decoded)) throw new Error(decoded.failure.message.replaceAll(/\s*\n\s*/g, " "))
  return decoded.success
}

/** Like `decode`, but also rejects unknown fields. Otherwise a misspelt field would silently drop a right. */
export const decodeStrictly = <S extends Decodable & { readonly fields: object }>(
  schema: S,
  value: unknown
): S["Type"] => {
  const known = Object.keys(schema.fields)
  const unknown = Object.keys(value ?? {}).find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`unknown name ${JSON.stringify(unknown)}; expected one of ${known.join(", ")}`)
  return decode(schema, value)
}
