/** A round of greetings: the directory that asks, and the answers that it gets. */
import type { ClusterId, grouppb } from "@reefkv/wire"
import type { NoAnswer, Seat } from "./GroupLinks.ts"

export interface Answer extends grouppb.HelloResponse {
  readonly address: string
}
export interface Round {
  readonly answers: ReadonlyArray<Answer>
  readonly silent: ReadonlyArray<{ readonly address: string; readonly error: NoAnswer }>
  /** Of `askAround`. Only their lists count. */
  readonly around?: ReadonlyArray<Answer>
}

/** What is known of a directory before it asks. */
export interface Applicant {
  readonly seat: Seat
  readonly initialMembers: ReadonlyArray<Seat>
  /** The cluster of the scheduler that ran alone in this directory. */
  readonly ownClusterId: ClusterId | undefined
  /** The cluster that the directory has belonged to in another way: as a member, a standby or a store. */
  readonly knownClusterId: ClusterId | undefined
}
