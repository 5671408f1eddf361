/** The bytes that the pairs of one reply may take. */

import { REPLY_TOO_LARGE } from "@reefkv/wire"
import type { Reservation } from "@reefkv/wire/internal/replies"
import type { Refused } from "./Walk.ts"

/** Bytes a pair costs in a reply besides its key and value. */
const PAIR_OVERHEAD_BYTES = 16

/** Shared by all ranges of one request. */
export class ReplyBudget {
  private left: number
  readonly max: number
  private readonly reservation: Reservation | undefined
  /** `reservation` is the request's part of the process's memory for replies. If it is short, the request runs again. */
  constructor(max: number, reservation?: Reservation) {
    this.reservation = reservation
    this.max = max
    this.left = max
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
    return { refused: `${REPLY_TOO_LARGE} ${this.max} bytes; ask for fewer pairs at once` }
  }
}
