/** What the status of a failed call says about the member that got it. PD has no codes for these cases, only texts. */
import { GrpcCode, type GrpcError } from "@reefkv/grpc"

/** The member does not lead, and has not run the request. */
export const isNotLeader = ({ message }: GrpcError): boolean =>
  /not leader|no leader|is not served|not primary/.test(message)

/** A member of another cluster has the address now, and has not run the request. */
export const isWrongCluster = ({ code, message }: GrpcError): boolean =>
  code === GrpcCode.failedPrecondition && message.includes("mismatch cluster id")

const unanswered: ReadonlyArray<number> = [
  GrpcCode.unavailable,
  GrpcCode.deadlineExceeded,
  GrpcCode.cancelled,
  GrpcCode.resourceExhausted,
  GrpcCode.internal
]

/** Another member may answer, or the same one later. */
export const isTransient = (error: GrpcError): boolean =>
  unanswered.includes(error.code) || isNotLeader(error) || isWrongCluster(error)
