/** Classifies the errors of calls to a scheduler. */

import { isOverLimit, saysNotLeader, saysWrongCluster } from "@reefkv/wire"
import { GrpcCode, type GrpcError } from "../grpc/GrpcStatus.ts"

/** The member does not lead, and has not run the request. */
export const isNotLeader = ({ message }: GrpcError): boolean => saysNotLeader(message)

/** A member of another cluster has the address now, and has not run the request. */
export const isWrongCluster = ({ code, message }: GrpcError): boolean =>
  code === GrpcCode.failedPrecondition && saysWrongCluster(message)

const unanswered: ReadonlyArray<number> = [
  GrpcCode.unavailable,
  GrpcCode.deadlineExceeded,
  GrpcCode.cancelled,
  GrpcCode.resourceExhausted,
  GrpcCode.internal
]

/**
 * True if a retry may succeed, at another member or later at the same member. A request that is too large is never
 * transient.
 */
export const isTransient = (error: GrpcError): boolean =>
  (unanswered.includes(error.code) && !isOverLimit(error.message)) || isNotLeader(error) || isWrongCluster(error)
