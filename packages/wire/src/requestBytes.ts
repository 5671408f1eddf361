import type { Context, KvPair, Mutation } from "./generated/kvrpcpb.ts"

/** The fields of requests that can be large. The others are here because every request must have one of these fields. */
interface AnyRequest {
  readonly value?: Uint8Array
  readonly pairs?: ReadonlyArray<KvPair>
  readonly mutations?: ReadonlyArray<Pick<Mutation, "key" | "value">>
  readonly context?: Context | undefined
  readonly testId?: number
}

/** Keys, context and field numbers of a small request. */
const smallBytes = 64

/** The approximate size of a client's request, without encoding it. */
export const requestBytes = (request: AnyRequest): number => {
  let bytes = smallBytes
  if (request.value !== undefined) bytes += request.value.length
  const pairs = request.pairs ?? request.mutations
  if (pairs !== undefined) for (const { key, value } of pairs) bytes += key.length + value.length
  return bytes
}
