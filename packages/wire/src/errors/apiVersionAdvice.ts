/** The advice that stores and clients append when they refuse a request because of its API version. */
import type { ApiVersion } from "../keys/codec.ts"

export const TRANSACTIONS_ADVICE =
  "For transactions beside raw keys, start a new cluster without --api-version, or with --api-version v2 (a single store: --storage.api-version)"

/** Returns the advice for a client whose API version does not match. `served` is the store's version. */
export const otherVersionAdvice = (served: ApiVersion): string =>
  served === "V2"
    ? 'Set the client to API version V2, or start a new cluster without --api-version, or with --api-version v1ttl or v1 (a single store: --storage.api-version); ReefKV\'s client needs no "apiVersion"'
    : 'Set the client to API version V1, or start a new cluster with --api-version v2 (a single store: --storage.api-version v2); ReefKV\'s client needs no "apiVersion"'
