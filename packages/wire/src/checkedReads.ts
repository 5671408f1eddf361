/** What clients and stores agree on for `PrewriteRequest.reads`. */
import type { PrewriteRequest } from "./generated/kvrpcpb.ts"

/** A store checks at most so many single keys, and as many in all ranges together. With more it only locks the writes. */
export const CHECKED_KEYS_MAX = 1_024
export const CHECKED_RANGES_MAX = 64

/** True if this request alone can commit its transaction, without locks. */
export const asksForOnePhase = ({ reads, tryOnePc }: PrewriteRequest): boolean => tryOnePc || reads !== undefined
