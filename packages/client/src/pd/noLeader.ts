/** Classifies a failed search for the scheduler's leader, and builds its error message. */

import type { MemberReport, NoLeader } from "@reefkv/rpc"
import { GrpcCode, type GrpcError, isDenial } from "@reefkv/rpc"
import { isConnectionRefused, isUnresolved, tlsProblemOf } from "../contract/grpcTexts.ts"
import { unreachableLeader } from "../contract/unreachable.ts"

export interface NoLeaderVerdict {
  readonly message: string
  /** True if every endpoint has refused this client: no server listens there, or the server does not accept it. */
  readonly isRefused: boolean
  /** True if the only failures were timeouts. */
  readonly isLate: boolean
  /** The error of an endpoint that has rejected this client's credentials, if any. */
  readonly denial: GrpcError | undefined
}

/**
 * Describes an error that a quick retry will not fix, such as a refused connection. Returns undefined for all other
 * errors.
 */
const refusalIn = (error: GrpcError): string | undefined => {
  if (isConnectionRefused(error)) return " refuses connections"
  if (isUnresolved(error)) return " is not a known host"
  const problem = isDenial(error) ? error.message : tlsProblemOf(error)
  return problem === undefined ? undefined : `: ${problem}`
}

/** Describes one member's result. A follower gets no text, because the text for its unreachable leader names it. */
const textsOf = (report: MemberReport): ReadonlyArray<string> => {
  const { address } = report
  switch (report.type) {
    case "failed":
      return report.namedBy === undefined
        ? [`${address}${refusalIn(report.error) ?? `: ${report.error.message}`}`]
        : [unreachableLeader(report.namedBy, address, report.error, report.hasAnswered === true)]
    case "follower":
      return []
    case "leaderless":
      return [`${address}: ${report.message}`]
    case "foreign":
      return [`${address} belongs to cluster ${report.clusterId}`]
  }
}

export const judgeNoLeader = ({ message, reports }: NoLeader): NoLeaderVerdict => {
  const errors = reports.flatMap((report) => (report.type === "failed" ? report.error : []))
  return {
    message: reports.flatMap(textsOf).join("; ") || message,
    isRefused:
      errors.length > 0 && errors.length === reports.length && errors.every((one) => refusalIn(one) !== undefined),
    isLate: reports.every((report) =>
      report.type === "failed" ? report.error.code === GrpcCode.deadlineExceeded : report.type === "follower"
    ),
    denial: errors.find(isDenial)
  }
}
