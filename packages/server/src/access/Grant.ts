/** What one client may do, as it is written in the file of `security.rights-path`, or in a token. */
import { KEYSPACE_ID_MAX } from "@reefkv/wire"
import { Result, Schema } from "effect"

/** Ranges or names of one list. They are searched for each key of a request. */
const RANGES_MAX = 256

const texts = Schema.optionalKey(Schema.Array(Schema.String).check(Schema.isMaxLength(RANGES_MAX)))

const fields = {
  /** Each is a text for `parseKeyRangeText`, and names keys as users write them, raw and transactional ones alike. */
  read: texts,
  /** Includes reading. */
  write: texts,
  /** The id of the keyspace with these keys, in a cluster of API V2. Default 0, the keyspace `DEFAULT`. */
  keyspace: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: KEYSPACE_ID_MAX }))),
  /** Everything that people do with a cluster: all keys of all keyspaces, the dashboard, `ctl`. */
  admin: Schema.optionalKey(Schema.Boolean)
}

const byName = {
  "read-collections": texts,
  "write-collections": texts,
  "read-queues": texts,
  /** Sending and consuming. */
  "write-queues": texts,
  /** Counters and locks are named by the first part of their keys. */
  "read-counters": texts,
  "write-counters": texts,
  locks: texts
}

export const Grant = Schema.Struct({ ...fields, ...byName })
export interface Grant extends Schema.Schema.Type<typeof Grant> {}

/** `server`: a store or a scheduler. It may do everything, also what only the processes of a cluster do among themselves. */
export const CertificateGrant = Schema.Struct({ ...fields, server: Schema.optionalKey(Schema.Boolean), ...byName })
export interface CertificateGrant extends Schema.Schema.Type<typeof CertificateGrant> {}

/** `exp` is in seconds since the epoch. Tokens of other programs have more claims, which are ignored. */
export const Claims = Schema.Struct({ sub: Schema.String, exp: Schema.Number, rights: Schema.Unknown })

type Decodable = Schema.ConstraintDecoder<unknown, never>

/** Throws an Error with a message for the user, in one line. */
export const decode = <S extends Decodable>(schema: S, value: unknown): S["Type"] => {
  const decoded = Schema.decodeUnknownResult(schema)(value)
  if (Result.isFailure(decoded)) throw new Error(decoded.failure.message.replaceAll(/\s*\n\s*/g, " "))
  return decoded.success
}

/** A misspelt name is an error too: otherwise a right would be missing without a hint. */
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
