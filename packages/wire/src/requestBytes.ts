import type { Context, KeyRange, KvPair, Mutation } from "./generated/kvrpcpb.ts"

/**
 * The request fields that can be large. `context` and `testId` are listed only because TypeScript requires every
 * request type to share at least one field with this interface.
 */
interface AnyRequest {
  readonly key?: Uint8Array
  readonly value?: Uint8Array
  readonly keys?: ReadonlyArray<Uint8Array>
  readonly pairs?: ReadonlyArray<KvPair>
  readonly mutations?: ReadonlyArray<Pick<Mutation, "key" | "value">>
  readonly primaryLock?: Uint8Array
  readonly primaryKey?: Uint8Array
  readonly secondaries?: ReadonlyArray<Uint8Array>
  readonly rowPrefix?: Uint8Array
  readonly startKey?: Uint8Array
  readonly endKey?: Uint8Array
  readonly ranges?: ReadonlyArray<Partial<KeyRange> | { readonly start: Uint8Array }>
  readonly context?: Context | undefined
  readonly testId?: number
}

/** The allowance for the context and the field numbers of a request. */
const smallBytes = 64
/** The allowance for the field numbers and lengths of one list element. */
const elementBytes = 8

/** The approximate size of a request of BatchCommands, without encoding it. */
export const requestBytes = (request: AnyRequest): number => {
  // The most frequent requests have one key.
  if (request.key !== undefined) return smallBytes + request.key.length + (request.value?.length ?? 0)
  let bytes =
    smallBytes + ((request.primaryLock ?? request.primaryKey ?? request.rowPrefix)?.length ?? 0) + boundsBytes(request)
  const pairs = request.pairs ?? request.mutations
  if (pairs !== undefined) for (const { key, value } of pairs) bytes += elementBytes + key.length + value.length
  const keys = request.keys ?? request.secondaries
  if (keys !== undefined) for (const key of keys) bytes += elementBytes + key.length
  for (const range of request.ranges ?? []) bytes += elementBytes + ("start" in range ? 0 : boundsBytes(range))
  return bytes
}

const boundsBytes = ({ endKey, startKey }: Partial<KeyRange>): number => (startKey?.length ?? 0) + (endKey?.length ?? 0)
