/** The bytes that the pairs of one reply may take. */

import type { Reservation } from "@reefkv/wire"
import { REPLY_TOO_LARGE } from "@reefkv/wire"
import type { Refused } from "./Walk.ts"

/** Bytes a pair costs in a reply besides its key and value. */
const PAIR_OVERHEAD_BYTES = 16
/**
 * If a reply may exceed the usual size limit, each further event-loop tick reads this share of that limit, which is 8
 * MiB by default.
 */
const sliceShare = 1 / 8

/** The size budget of one reply, which all ranges of the request share. */
export class ReplyBudget {
  private left: number
  readonly max: number
  private readonly sliceBytes: number
  /**
   * The value of `left` below which the current slice is full. It can only be positive if a `ReplyLimit` allows a
   * larger reply than usual.
   */
  private sliceEnd: number
  private readonly reservation: Reservation | undefined
  /**
   * `reservation` is the request's part of the process's memory for replies. If that memory runs out, the request is
   * retried later.
   */
  constructor(max: number, reservation?: Reservation) {
    this.reservation = reservation
    this.max = reservation?.limit?.bytes ?? max
    this.left = this.max
    this.sliceBytes = max * sliceShare
    this.sliceEnd = this.max - max
  }
  /**
   * True if the walk should end its step, so that a reply with a whole region does not block the store's other
   * requests.
   */
  get isSliceFull(): boolean {
    return this.left < this.sliceEnd
  }
  /** Call this at the end of a walk's step. If the slice was full, it begins the next slice and returns true. */
  endSlice(): boolean {
    if (!this.isSliceFull || this.left < 0) return false
    this.sliceEnd = this.left - this.sliceBytes
    return true
  }
  /** Takes the size of a pair from the budget. Returns false if the pair does not fit. */
  take(key: Uint8Array, value: Uint8Array): boolean {
    return this.takeBytes(key.length + value.length + PAIR_OVERHEAD_BYTES)
  }
  takeBytes(bytes: number): boolean {
    this.left -= bytes
    return this.left >= 0 && (this.reservation === undefined || this.reservation.take(bytes))
  }
  get refusal(): Refused {
    const advice = this.reservation?.limit?.advice ?? "ask for fewer pairs at once"
    return { refused: `${REPLY_TOO_LARGE} ${this.max} bytes; ${advice}` }
  }
}
