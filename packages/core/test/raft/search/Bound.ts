import type { Message } from "../../../src/raft/message.ts"

/** The limits of one search. Deliveries of messages and the ticks of followers and candidates are never limited. */
export interface Bound {
  /**
   * - `new`: no voter has a term.
   * - `settled`: voter 1 leads term 1, and all voters store its first entry.
   * - `oneBehind`: as `settled`, but voter 3 has received nothing.
   */
  readonly start: "new" | "settled" | "oneBehind"
  /** No voter enters a higher term. */
  readonly lastTerm: number
  /** Messages that never arrive. Every other message can arrive at any time, any number of times, or never. */
  readonly isLost?: (message: Message) => boolean
  /** The voters whose election timeout may expire. The vote promise of every voter may expire. */
  readonly timeouts: ReadonlyArray<number>
  /** The voters that a transfer may choose. */
  readonly transferees?: ReadonlyArray<number>
  /** The budget of each voter, by its id. */
  readonly budgets: Readonly<Record<number, Budget>>
}

/** How often one voter may do each action: 0 if absent, and at most 3. */
export interface Budget {
  /** Each tick of a leader sends a heartbeat round. Every second one checks the quorum. */
  readonly leaderTicks?: number
  /** A leader can cancel a transfer at any time, at no cost. */
  readonly transfers?: number
  /** Restarts between two inputs, and crashes between the sending of `messages` and the sync. */
  readonly restarts?: number
  readonly proposals?: number
  /** Calls of `RawNode.rest`. */
  readonly rests?: number
}
