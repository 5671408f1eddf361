/** What a connection knows of the cluster: its id, the addresses of its members, and the order in which to ask them. */

import type { ClusterId, pdpb } from "@reefkv/wire"
import { Result } from "effect"
import type { GrpcError } from "../grpc/GrpcStatus.ts"
import { addressOf, isAddress } from "./address.ts"
import type { MemberReport } from "./NoLeader.ts"

/** The most addresses that are learnt from member lists; a cluster has only a few. */
export const LEARNT_MAX = 64

export type MembersAnswer = Result.Result<pdpb.GetMembersResponse, GrpcError>
export type Verdict =
  MemberReport | { readonly type: "leader"; readonly address: string; readonly clusterId: ClusterId }

const addressesOf = (member: pdpb.Member | undefined): ReadonlyArray<string> =>
  (member?.clientUrls ?? []).map(addressOf).filter(isAddress)

export const listsAddress = (answer: MembersAnswer, address: string): boolean =>
  Result.isSuccess(answer) && answer.success.members.some((member) => addressesOf(member).includes(address))

export class Members {
  /** If it is not given, the first member that names a leader sets it. Members of other clusters are ignored. */
  clusterId: ClusterId | undefined
  /** True if the last member list had several members, so that another member can replace the leader. */
  hasSeveral = false
  /**
   * The configured addresses. They are never dropped, because the members' advertised addresses may not be reachable
   * from this machine.
   */
  private readonly given: ReadonlyArray<string>
  private readonly staysWithSoleMember: boolean
  private learnt: ReadonlyArray<string> = []
  /** The addresses at which a member has ever answered. */
  private answered: ReadonlyArray<string> = []
  private suspect: string | undefined
  private scheme = "http"

  constructor(given: ReadonlyArray<string>, staysWithSoleMember: boolean, clusterId?: ClusterId) {
    this.clusterId = clusterId
    this.given = given
    this.staysWithSoleMember = staysWithSoleMember
  }

  /** All known addresses, in the order in which to ask them. The member that failed most recently comes last. */
  get addresses(): ReadonlyArray<string> {
    const all = [...new Set([...this.learnt, ...this.given])]
    return [...all.filter((one) => one !== this.suspect), ...all.filter((one) => one === this.suspect)]
  }

  /** Returns the URL of an address, in the form that member lists use. */
  urlOf(address: string): string {
    return `${this.scheme}://${address}`
  }

  onFailure(address: string): void {
    this.suspect = address
  }

  /** Judges the answer of one member, and learns from it. A member is the leader only if it says so itself. */
  onAnswer(address: string, answer: MembersAnswer): Verdict {
    const hasAnswered = this.answered.includes(address)
    if (Result.isFailure(answer)) {
      return { type: "failed", address, error: answer.failure, namedBy: undefined, ...(hasAnswered && { hasAnswered }) }
    }
    if (!hasAnswered) this.answered = this.addresses.filter((one) => one === address || this.answered.includes(one))
    const { header, leader, members } = answer.success
    if (header?.error !== undefined) return { type: "leaderless", address, message: header.error.message }
    const clusterId = header?.clusterId ?? 0n
    if (clusterId === 0n) return { type: "leaderless", address, message: "has no leader" }
    const ofLeader = addressesOf(leader)
    // Adopt the cluster id only from a member that names a leader. Before a group's first leader, the id can still
    // change: the founder may lose its directory, and the other members then found the cluster with a new id.
    if (ofLeader.length > 0) this.clusterId ??= clusterId
    if (clusterId !== (this.clusterId ?? clusterId)) return { type: "foreign", address, clusterId }
    if (leader?.clientUrls[0]?.startsWith("https:") === true) this.scheme = "https"
    if (ofLeader.includes(address) || members.length > 1) this.hasSeveral = members.length > 1
    if (this.staysWithSoleMember && members.length === 1 && members[0]?.memberId === leader?.memberId) {
      this.learnt = [address]
      return { type: "leader", address, clusterId }
    }
    const isLeader = ofLeader.includes(address)
    // Only the leader's list may remove members, because a follower's list may be outdated.
    const listed = [...ofLeader, ...members.flatMap(addressesOf), ...(isLeader ? [] : this.learnt)]
    this.learnt = [...new Set(listed)].slice(0, LEARNT_MAX)
    if (isLeader) return { type: "leader", address, clusterId }
    const [named] = ofLeader
    return named === undefined
      ? { type: "leaderless", address, message: "has no leader" }
      : { type: "follower", address, leader: named }
  }
}
