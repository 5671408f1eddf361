/**
 * The interfaces through which the budget, the wait queue and the stall detector see clients, accounts and
 * reservations.
 */
import type { Tally } from "./Tally.ts"

/** Runs a task in a later event-loop tick. */
export type Later = (ms: number, task: () => void) => void

/** The transport that delivers an account's replies to the client. */
export interface ReplyReader {
  /**
   * Returns a number that changes whenever the client reads bytes, or undefined while there is nothing for the client
   * to read.
   */
  progress(): number | undefined
  /**
   * Returns the length of the kernel's send queue. It reveals reading that is too slow for `progress` to show, but the
   * call is expensive.
   */
  kernelQueue?(): number | undefined
  /** Discards the unsent replies, and ends the call with `stalledText`. The account is already closed. */
  cutOff(): void
}

/** A connection. */
export interface Client {
  readonly name: string
  readonly tally: Tally
  /**
   * The sequence number of this client's most recent cut-off. It is 0 if there has been no cut-off since the client
   * last started a call.
   */
  readonly lastCutOff: number
  recordCutOff(sequence: number): void
  /** Receives a log message when calls of this client are cut off. */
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
  /** The number of bytes that the reservation is waiting for, or 0 if it has never waited. */
  readonly wantedBytes: number
  /** True if the reservation was waiting when another call was cut off, so it may belong to the same frozen program. */
  readonly isSuspect: boolean
  markSuspect(): void
}
