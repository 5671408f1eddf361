/** Why a search has found no leader: what each member that was asked has said. */

import type { ClusterId } from "@reefkv/wire"
import { Data } from "effect"
import type { GrpcError } from "../grpc/GrpcStatus.ts"

export type MemberReport = { readonly address: string } & (
  | {
      readonly type: "failed"
      readonly error: GrpcError
      /** The address of a follower that has named this member as the leader. */
      readonly namedBy: string | undefined
      /** True if this member has answered an earlier request. */
      readonly hasAnswered?: boolean
    }
  | { readonly type: "follower"; readonly leader: string }
  | { readonly type: "leaderless"; readonly message: string }
  | { readonly type: "foreign"; readonly clusterId: ClusterId }
)

export class NoLeader extends Data.TaggedError("NoLeader")<{
  /** The reports, in the order in which the members were asked. Empty if there was no time to ask any member. */
  readonly reports: ReadonlyArray<MemberReport>
  readonly message: string
}> {}

const textOf = (report: MemberReport): string => {
  switch (report.type) {
    case "failed":
      return `${report.address}: ${report.error.message}`
    case "follower":
      return `${report.address}: takes ${report.leader} for the leader`
    case "leaderless":
      return `${report.address}: ${report.message}`
    case "foreign":
      return `${report.address} belongs to cluster ${report.clusterId}`
  }
}

export const noLeader = (reports: ReadonlyArray<MemberReport>): NoLeader =>
  new NoLeader({ reports, message: reports.map(textOf).join("; ") || "no time left" })

/**
 * Returns the report of a member of another cluster, provided that no member of the expected cluster has answered.
 * Retrying will then probably not help.
 */
export const foreignMember = ({ reports }: NoLeader) =>
  reports.some(({ type }) => type === "follower" || type === "leaderless")
    ? undefined
    : reports.find((report) => report.type === "foreign")
