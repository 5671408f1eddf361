/** Members, and the calls between them besides Raft's. `server` makes the calls over gRPC, the simulator in its world. */
import type { grouppb } from "@reefkv/wire"
import { Data, type Effect } from "effect"

/** `id` is drawn for a data directory. It is also the id of the member's store and of its peer. */
export type Member = Readonly<grouppb.Member>
/** A member as the configuration names it. */
export type Seat = Pick<Member, "name" | "address">

/** The member must not run. */
export class GroupError extends Data.TaggedError("GroupError")<{ readonly message: string }> {}

interface NoAnswer {
  readonly message: string
}

/** Each call ends by itself, at the latest after `timeoutMs`. */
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
