/**
 * Asks a store for its API version, with a read of no keys in a version that does not exist. Every release of ReefKV refuses it
 * with a text that names the store's own version, before it looks at a region, and whatever rights the client has.
 */
import * as kvrpcpb from "../generated/kvrpcpb.ts"
import type { ClusterId } from "../ids.ts"
import type { ApiVersion } from "../keys/codec.ts"
import { servedVersionIn } from "./storeTexts.ts"

const noVersion = 127 as kvrpcpb.APIVersion

export const versionQuestion = (clusterId: ClusterId): kvrpcpb.RawBatchGetRequest =>
  kvrpcpb.RawBatchGetRequest.create({ context: kvrpcpb.Context.create({ apiVersion: noVersion, clusterId }) })

/** Undefined for a store of TiKV. */
export const versionInRefusal = ({ pairs }: kvrpcpb.RawBatchGetResponse): ApiVersion | undefined => {
  const named = servedVersionIn(pairs[0]?.error?.abort ?? "")
  if (named === "V1 (dual)") return "DUAL"
  return named === "V1" || named === "V1TTL" || named === "V2" ? named : undefined
}
