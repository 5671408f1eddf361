/** The errors after which a live query runs again instead of failing. */
import { isTokenOutage } from "@reefkv/client"
import { KvError } from "../errors/errors.ts"

/** The pause before a query is retried after a transient error. */
export const retryMs = 500

/**
 * True if the cluster or the source of tokens is out of reach, or if the cluster has deleted old versions that a new
 * snapshot does not need.
 */
export const isTransient = (error: unknown): boolean =>
  error instanceof KvError &&
  (error.reason === "unavailable" ||
    error.reason === "deadline" ||
    error.reason === "too-old" ||
    isTokenOutage(error) ||
    (error.reason === "refused" && error.code === "history-collected"))
