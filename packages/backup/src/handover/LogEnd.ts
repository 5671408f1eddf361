/**
 * Finds the end of the log, so that a standby can catch up before a transaction. A durable holder acknowledges a write
 * only when the log has it. The result therefore covers all writes that were acknowledged before the request to the
 * archive was sent.
 *
 * The request lists the single objects, and then the merged objects. Reading only the next object's name would not be
 * enough, because a merge may have deleted that object.
 */

import { Effect, Semaphore } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { findLastNumber } from "../log/readLog.ts"

/** The maximum number of concurrent requests to the archive. Further calls wait, and share the next request. */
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

  /**
   * Returns the number of the last log object, from a request that is sent after this call has begun. `known` is the
   * number of any log object, from which the search starts.
   */
  find(known: number): Effect.Effect<number, ArchiveError> {
    return Effect.suspend(() => {
      const call = ++this.calls
      const ask = Effect.gen({ self: this }, function* () {
        if (this.answer.calls >= call) return this.answer.number
        const { calls } = this
        const number = (yield* findLastNumber(this.archive, known)) ?? known
        if (calls > this.answer.calls) this.answer = { calls, number }
        return number
      })
      return this.permits.withPermit(ask)
    })
  }
}
