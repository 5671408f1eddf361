/**
 * The requests of KV Connect, checked with the limits of Deno KV. A client shows the text of a refusal to its user.
 * Source: denoland/denokv, proto/kv-connect.md and proto/limits.rs.
 */
import { type Codec, decode, denokv, WireError } from "@reefkv/wire"

const keyBytesMax = 2048
/** A range can begin or end just after the longest key. */
const boundBytesMax = keyBytesMax + 1
const valueBytesMax = 65_536
const rangesMax = 10
const entriesMax = 1000
const checksMax = 100
const mutationsMax = 1000
const writeBytesMax = 819_200
const watchedKeysMax = 10

export const VERSIONSTAMP_BYTES = 10

/** An error response with its HTTP status. Clients retry after a status of 500 or above. */
export class Refusal extends Error {
  readonly status: number
  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

const refuseIf = (isWrong: boolean, problem: string): void => {
  if (isWrong) throw new Refusal(400, problem)
}

const parse = <A>(codec: Codec<A>, body: Uint8Array): A => {
  try {
    return decode(codec, body)
  } catch (error) {
    if (error instanceof WireError) throw new Refusal(400, `the request is not a valid ${codec.name}: ${error.message}`)
    throw error
  }
}

const checkKey = (key: Uint8Array, bytesMax = keyBytesMax): void => {
  refuseIf(key.length > bytesMax, `a key has ${key.length} bytes; the limit is ${bytesMax}`)
}

export const parseRead = (body: Uint8Array): denokv.SnapshotRead => {
  const request = parse(denokv.SnapshotRead, body)
  refuseIf(request.ranges.length > rangesMax, `a read has at most ${rangesMax} ranges`)
  let entries = 0
  for (const { end, limit, start } of request.ranges) {
    refuseIf(limit < 1, "the limit of a range must be at least 1")
    checkKey(start, boundBytesMax)
    checkKey(end, boundBytesMax)
    entries += limit
  }
  refuseIf(entries > entriesMax, `the limits of all ranges must add up to at most ${entriesMax} entries`)
  return request
}

export const parseWatch = (body: Uint8Array): denokv.Watch => {
  const request = parse(denokv.Watch, body)
  refuseIf(request.keys.length > watchedKeysMax, `a watch has at most ${watchedKeysMax} keys`)
  for (const { key } of request.keys) checkKey(key)
  return request
}

const { MutationType, ValueEncoding } = denokv
const arithmetic: ReadonlyArray<number> = [MutationType.M_SUM, MutationType.M_MIN, MutationType.M_MAX]
const withValue: ReadonlyArray<number> = [
  ...arithmetic,
  MutationType.M_SET,
  MutationType.M_SET_SUFFIX_VERSIONSTAMPED_KEY
]
const encodings: ReadonlyArray<number> = [ValueEncoding.VE_V8, ValueEncoding.VE_LE64, ValueEncoding.VE_BYTES]

export const isArithmetic = (mutation: denokv.Mutation): boolean => arithmetic.includes(mutation.mutationType)

const checkMutation = (mutation: denokv.Mutation): void => {
  const { expireAtMs, key, mutationType, value } = mutation
  checkKey(key)
  refuseIf(expireAtMs < -1, "the expiry of a value is before 1970")
  if (mutationType === MutationType.M_DELETE) return
  refuseIf(!withValue.includes(mutationType), `unknown type of mutation ${mutationType}`)
  if (value === undefined) throw new Refusal(400, "a mutation has no value")
  refuseIf(value.data.length > valueBytesMax, `a value has ${value.data.length} bytes; the limit is ${valueBytesMax}`)
  refuseIf(!encodings.includes(value.encoding), `unknown encoding of a value ${value.encoding}`)
  const isInteger = value.encoding === ValueEncoding.VE_LE64
  refuseIf(isInteger && value.data.length !== 8, "an integer has 8 bytes")
}

export const parseWrite = (body: Uint8Array): denokv.AtomicWrite => {
  const request = parse(denokv.AtomicWrite, body)
  const { checks, enqueues, mutations } = request
  // Clients of KV Connect cannot listen to queues, so a message would never be delivered.
  refuseIf(enqueues.length > 0, "this server has no queues: use the queues of the package reefkv")
  refuseIf(checks.length > checksMax, `an atomic write has at most ${checksMax} checks`)
  refuseIf(mutations.length > mutationsMax, `an atomic write has at most ${mutationsMax} mutations`)
  let bytes = 0
  for (const { key, versionstamp } of checks) {
    checkKey(key, boundBytesMax)
    refuseIf(![0, VERSIONSTAMP_BYTES].includes(versionstamp.length), `a versionstamp has ${VERSIONSTAMP_BYTES} bytes`)
    bytes += key.length
  }
  for (const mutation of mutations) {
    checkMutation(mutation)
    bytes += mutation.key.length + (mutation.value?.data.length ?? 0)
  }
  refuseIf(bytes > writeBytesMax, `an atomic write has ${bytes} bytes; the limit is ${writeBytesMax}`)
  return request
}
