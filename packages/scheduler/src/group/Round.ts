/**
 * The types for one round of Hello requests by a starting process: the process itself, and the answers that it
 * receives.
 */
import type { ClusterId, grouppb } from "@reefkv/wire"
import type { NoAnswer, Seat } from "./GroupLinks.ts"

export interface Answer extends grouppb.HelloResponse {
  readonly address: string
}
export interface Round {
  readonly answers: ReadonlyArray<Answer>
  readonly silent: ReadonlyArray<{ readonly address: string; readonly error: NoAnswer }>
  /** The answers that `askAround` has added. Only their lists of peers are used. */
  readonly around?: ReadonlyArray<Answer>
}

/** What the settings and the data directory say about a process that wants to enter a group. */
export interface Applicant {
  readonly seat: Seat
  readonly initialMembers: ReadonlyArray<Seat>
  /** The cluster id, if this directory has the records of a standalone scheduler. */
  readonly ownClusterId: ClusterId | undefined
  /** The cluster to which the directory has belonged as a group member, a standby or a store. */
  readonly knownClusterId: ClusterId | undefined
}
