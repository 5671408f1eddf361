/** Converts responses of stores to results: user keys, and copies of the bytes. */

import type { KeyCodec, kvrpcpb } from "@reefkv/wire"
import { codeOfText } from "@reefkv/wire"
import { own } from "../contract/Bytes.ts"
import { KvError, reasonOfText } from "../contract/KvError.ts"
import type { Entry } from "../contract/options.ts"
import { withVersionAdvice } from "../keyForm/refusals.ts"

export const valueOf = (reply: kvrpcpb.RawGetResponse): Uint8Array | undefined =>
  reply.notFound ? undefined : own(reply.value)

/**
 * Converts pairs to entries. Returns the error instead if a pair carries one, because these responses have no error
 * field.
 */
export const entriesOf = (codec: KeyCodec, pairs: ReadonlyArray<kvrpcpb.KvPair>): Array<Entry> | KvError => {
  const entries: Array<Entry> = []
  for (const pair of pairs) {
    if (pair.error !== undefined) return refusalOf(pair.error)
    entries.push([own(codec.decodeKey(pair.key)), own(pair.value)])
  }
  return entries
}

export const refusalOf = (error: kvrpcpb.KeyError): KvError =>
  new KvError({
    reason: reasonOfText(error.abort),
    code: codeOfText(error.abort),
    message: withVersionAdvice(error.abort) || error.retryable || "the store rejected the request without a message"
  })
