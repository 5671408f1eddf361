/** Members, and the calls between them other than Raft messages. `server` sends them over gRPC, and `sim` simulates them. */
import type { grouppb } from "@reefkv/wire"
import { Data, type Effect } from "effect"

/**
 * A member of the scheduler group. Its `id` is random and tied to one data directory. It is also the id of the member's
 * store and of its Raft peer.
 */
export type Member = Readonly<grouppb.Member>
/** A member's name and address, as the configuration lists it. */
export type Seat = Pick<Member, "name" | "address">

/** Drops the additional fields of a `MemberStatus`. */
export const plainMember = ({ address, id, moves, name }: Member): Member => ({ id, name, address, moves })

/**
 * True if `one` is the newer of two records of the same member, judged by `moves`, its number of address changes. Two
 * copies of a directory can have equal `moves`; then the address breaks the tie.
 */
export const isNewer = (one: Member, other: Member): boolean =>
  one.moves > other.moves || (one.moves > 0 && one.moves === other.moves && one.address < other.address)

/** The member must stop, or must not start. */
export class GroupError extends Data.TaggedError("GroupError")<{
  readonly message: string
  /** The member was removed, so no group needs its directory. */
  readonly isRemoved?: boolean
  /** True if the message advises starting again with an empty directory. */
  readonly needsEmptyDirectory?: boolean
  /** Which part belongs to a different cluster: the scheduler's directory, the node's store, or some of the peers. */
  readonly foreign?: "directory" | "store" | "peers"
  readonly cause?: unknown
}> {}

export const removedError = ({ name }: Seat): GroupError =>
  new GroupError({
    message: `scheduler ${name} was removed from its group: to join again, start it with an empty data directory`,
    isRemoved: true
  })

export interface NoAnswer {
  readonly message: string
  /** The receiver does not accept the sender's certificate. */
  readonly isDenial?: boolean
}

/** The settings with which nodes replace the members of their scheduler group automatically. */
export interface Seating {
  /** The size of the group. Further nodes are standbys. */
  readonly seats: number
  /** A member that has been silent for this long is replaced by a standby. 0 disables the replacement. */
  readonly replaceAfterMs: number
}

/** The RPCs between members. Each call completes within `timeoutMs`, so the caller needs no timeout of its own. */
export interface GroupLinks {
  hello(
    address: string,
    request: grouppb.HelloRequest,
    timeoutMs: number
  ): Effect.Effect<grouppb.HelloResponse, NoAnswer>
  join(address: string, request: grouppb.JoinRequest, timeoutMs: number): Effect.Effect<grouppb.JoinResponse, NoAnswer>
}

export const helloIntervalMs = 500
export const helloTimeoutMs = 1_000

export const seatText = ({ address, name }: Seat): string => `${name}=${address}`
