/**
 * An error response of the scheduler. Stores decide how to react by its `reason`. `type` is the pdpb error type that
 * the PD port sends in `header.error`. `message` says what was expected, what was found and what to do.
 */
import { pdpb } from "@reefkv/wire"
import { Data, Schema } from "effect"

/**
 * Why a request failed. `unavailable`: the scheduler could not process the request, and the caller should retry.
 * `stale`: the request's epoch or range is older than what the scheduler knows. `refused`: any other rejection.
 */
export const SchedulerErrorReason = /* @__PURE__ */ Schema.Literals([
  "unavailable",
  "notBootstrapped",
  "alreadyBootstrapped",
  "clusterMismatch",
  "notFound",
  "stale",
  "refused"
])
export type SchedulerErrorReason = typeof SchedulerErrorReason.Type

export class SchedulerError extends Data.TaggedError("SchedulerError")<{
  readonly reason: SchedulerErrorReason
  /** A `pdpb.ErrorType`. */
  readonly type: number
  readonly message: string
  readonly cause?: unknown
}> {}

const typeOfReason: Record<SchedulerErrorReason, pdpb.ErrorType> = {
  unavailable: pdpb.ErrorType.UNKNOWN,
  notBootstrapped: pdpb.ErrorType.NOT_BOOTSTRAPPED,
  alreadyBootstrapped: pdpb.ErrorType.ALREADY_BOOTSTRAPPED,
  clusterMismatch: pdpb.ErrorType.UNKNOWN,
  notFound: pdpb.ErrorType.UNKNOWN,
  stale: pdpb.ErrorType.UNKNOWN,
  refused: pdpb.ErrorType.UNKNOWN
}

export const schedulerError = (
  reason: SchedulerErrorReason,
  message: string,
  type: pdpb.ErrorType = typeOfReason[reason]
): SchedulerError => new SchedulerError({ reason, type, message })
