/** A failed search for the scheduler's leader, as the client reports it. */
import { GrpcCode, type GrpcError, isDenial } from "@reefkv/grpc"
import type { MemberReport, NoLeader } from "@reefkv/pd-client"
import { isConnectionRefused, isUnresolved, tlsProblemOf } from "../contract/grpcTexts.ts"
import { unreachableLeader } from "../contract/unreachable.ts"

export interface NoLeaderVerdict {
  readonly message: string
  /** At no endpoint is a server that accepts this client. */
  readonly isRefused: boolean
  /** Nothing is known but that endpoints have not answered in time. */
  readonly isLate: boolean
  /** An endpoint does not accept this client. */
  readonly denial: GrpcError | undefined
}

/** Why an endpoint will not accept this client soon, in plain words; undefined for all other errors. */
const refusalIn = (error: GrpcError): string | undefined => {
  if (isConnectionRefused(error)) return " refuses connections"
  if (isUnresolved(error)) return " is not a known host"
  const problem = isDenial(error) ? error.message : tlsProblemOf(error)
  return problem === undefined ? undefined : `: ${problem}`
}

/** A follower is named in the text of its leader. */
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
