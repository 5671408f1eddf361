/**
 * Probes a store for its API version, by sending a read of no keys with an API version that does not exist. Every
 * release of ReefKV refuses this request with a text that names the store's own version. It does so before it looks at
 * a region, and regardless of the client's access rights.
 */
import * as kvrpcpb from "../generated/kvrpcpb.ts"
import type { ClusterId } from "../ids.ts"
import type { ApiVersion } from "../keys/codec.ts"
import { servedVersionIn } from "./storeTexts.ts"

const noVersion = 127 as kvrpcpb.APIVersion

export const versionQuestion = (clusterId: ClusterId): kvrpcpb.RawBatchGetRequest =>
  kvrpcpb.RawBatchGetRequest.create({ context: kvrpcpb.Context.create({ apiVersion: noVersion, clusterId }) })

/** Extracts the API version from the response to `versionQuestion`. Returns undefined for a TiKV store. */
export const versionInRefusal = ({ pairs }: kvrpcpb.RawBatchGetResponse): ApiVersion | undefined => {
  const named = servedVersionIn(pairs[0]?.error?.abort ?? "")
  if (named === "V1 (dual)") return "DUAL"
  return named === "V1" || named === "V1TTL" || named === "V2" ? named : undefined
}
