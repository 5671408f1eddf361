import { jointVote } from "./quorum.ts"
import type { ConfState } from "./types.ts"

/**
 * True if the usable voters can elect a leader and commit entries. A joint configuration needs a majority of both its
 * old and its new voters. Recovery and the status must agree with Raft and with each other, so all of them call this.
 */
export const isQuorum = ({ voters, votersOutgoing }: ConfState, isUsable: (id: number) => boolean): boolean =>
  voters.length > 0 &&
  jointVote(voters, votersOutgoing, new Map([...voters, ...votersOutgoing].map((id) => [id, isUsable(id)]))) === "won"
