/**
 * Finds the end of the log for the transactions of a standby. A durable holder acknowledges a write only when the log has it, so an
 * answer covers all writes that were acknowledged before its request was sent.
 *
 * The request is a list. A read of the next name would not be enough, because a merge may have deleted that object.
 */
import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import { Effect, Semaphore } from "effect"
import { findLastSingle } from "../log/readLog.ts"

/** Further calls wait, and share the next request. */
const requestsMax = 8

export class LogEnd {
  private readonly archive: Archive
  private readonly permits = Semaphore.makeUnsafe(requestsMax)
  private calls = 0
  /** The newest answer, and the number of calls that had begun when its request was sent. */
  private answer = { calls: 0, number: 0 }

  constructor(archive: Archive) {
    this.archive = archive
  }

  /** The number of the last object, from a request that is sent after this call has begun. `known` is the number of any object. */
  find(known: number): Effect.Effect<number, ArchiveError> {
    return Effect.suspend(() => {
      const call = ++this.calls
      const ask = Effect.gen({ self: this }, function* () {
        if (this.answer.calls >= call) return this.answer.number
        const { calls } = this
        const number = yield* findLastSingle(this.archive, known)
        if (calls > this.answer.calls) this.answer = { calls, number }
        return number
      })
      return this.permits.withPermit(ask)
    })
  }
}
