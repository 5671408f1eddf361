/** The bytes that the pairs of one reply may take. */

import { REPLY_TOO_LARGE } from "@reefkv/wire"
import type { Reservation } from "@reefkv/wire/internal/replies"
import type { Refused } from "./Walk.ts"

/** Bytes a pair costs in a reply besides its key and value. */
const PAIR_OVERHEAD_BYTES = 16
/** Beyond the usual limit, a scan reads this share of it in one event-loop tick: 8 MiB by default. */
const sliceShare = 1 / 8

/** Shared by all ranges of one request. */
export class ReplyBudget {
  private left: number
  readonly max: number
  private readonly sliceBytes: number
  /** The value of `left` below which the slice is full. It is never above 0 without a `ReplyLimit`. */
  private sliceEnd: number
  private readonly reservation: Reservation | undefined
  /** `reservation` is the request's part of the process's memory for replies. If it is short, the request runs again. */
  constructor(max: number, reservation?: Reservation) {
    this.reservation = reservation
    this.max = reservation?.limit?.bytes ?? max
    this.left = this.max
    this.sliceBytes = max * sliceShare
    this.sliceEnd = this.max - max
  }
  /** The walk should end its step, so that a reply of a whole region does not hold up the store's other requests. */
  get isSliceFull(): boolean {
    return this.left < this.sliceEnd
  }
  /** Call it at the end of a walk's step. Returns true if the slice was full, and begins the next one. */
  endSlice(): boolean {
    if (!this.isSliceFull || this.left < 0) return false
    this.sliceEnd = this.left - this.sliceBytes
    return true
  }
  /** False: the pair no longer fits. */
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
