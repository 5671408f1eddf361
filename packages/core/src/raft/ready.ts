/**
 * The work that a peer hands to its caller, to be done in this order: send `messages`; persist `hardState`, `entries` and
 * `snapshot` in one write, synced when `mustSync`; send `messagesAfterSync`; call `advanceAppend`; apply `committedEntries`;
 * call `advanceApply`.
 */
import type { Message } from "./message.ts"
import type { Entry, HardState, Snapshot, SoftState } from "./types.ts"

/** A read may be served once the state machine has applied `index`. */
export interface ReadState {
  readonly index: number
  readonly context: Uint8Array
}

export interface Ready {
  /** Defined if leader or role changed. */
  readonly softState: SoftState | undefined
  /**
   * Set if the hard state changed. If `mustSync` is false, only the commit index changed. It then need not be written,
   * because the next Ready with `mustSync` contains it again.
   */
  readonly hardState: HardState | undefined
  /** The write must be durable before `messagesAfterSync` are sent and `advanceAppend` is called. */
  readonly mustSync: boolean
  /** Entries to append. If `entries[0].index` is not above the last durable index, they replace all entries from there on. */
  readonly entries: ReadonlyArray<Entry>
  /** Replaces the whole log and state machine; `entries` follow it. */
  readonly snapshot: Snapshot | undefined
  /** Entries to apply, in order, after this Ready's write is durable. Always empty if there is a `snapshot`. */
  readonly committedEntries: ReadonlyArray<Entry>
  /** May be sent before the sync. */
  readonly messages: Message[]
  /** Votes and append responses: must not be sent before the sync. */
  readonly messagesAfterSync: Message[]
  readonly readStates: ReadState[]
}
