/** What the budget, the queue and the stall detector know of clients, accounts and reservations. */
import type { Tally } from "./Tally.ts"

/** Runs a task in a later event-loop tick. */
export type Later = (ms: number, task: () => void) => void

/** The transport behind an account. */
export interface ReplyReader {
  /** A number that changes whenever the client takes bytes. Undefined while nothing waits for the client. */
  progress(): number | undefined
  /** Shows progress that is too slow for `progress`, but is expensive to read. */
  kernelQueue?(): number | undefined
  /** Discards the unsent replies, and ends the call with `stalledText`. The account is already closed. */
  cutOff(): void
}

/** A connection. */
export interface Client {
  readonly name: string
  readonly tally: Tally
  /** The sequence number of its last call that was cut off. 0 if none was cut off since it last began a call. */
  readonly lastCutOff: number
  recordCutOff(sequence: number): void
  /** Gets a line for the log. */
  readonly onCutOff: (line: string) => void
}

/** A call or a stream. */
export interface Account {
  readonly client: Client
  readonly reader: ReplyReader
  readonly tally: Tally
  readonly isClosed: boolean
  close(): void
}

/** The reservation of a reply that is being built. */
export interface Claim {
  readonly account: Account
  readonly tally: Tally
  readonly isForwarded: boolean
  /** The size that it waits for. 0 if it has never waited. */
  readonly wantedBytes: number
  /** It was waiting when another call was cut off. */
  readonly isSuspect: boolean
  markSuspect(): void
}
