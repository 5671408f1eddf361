/**
 * The events of the whole cluster for the pages: those of the scheduler, and those of all stores while a page is connected. They
 * get new ids here. What several replicas report is kept once.
 *
 * Stores send their events a little later than the scheduler, and their past events at once when the stream opens. So an event waits
 * for `holdMs`, and is sorted by time with what arrives meanwhile: the question of a store then comes before the scheduler's answer.
 */

import type { EventRow } from "../contract/dashboard.ts"
import { EventRing } from "../events/EventRing.ts"
import { makeFirstReport } from "../events/firstReport.ts"

/** More than a store's stream collects before it sends. */
export const holdMs = 150
/** Events that wait for the next change. More are dropped, the oldest first. */
const waitingMax = 4_096

interface Waiting {
  readonly row: EventRow
  readonly sinceMs: number
}

export class ClusterEvents {
  private readonly ring: EventRing<EventRow>
  private readonly nowMs: () => number
  private readonly isFirstReport = makeFirstReport()
  private waiting: Array<Waiting> = []

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
    this.ring = new EventRing(nowMs, ({ transaction }) => transaction === undefined)
    // The ring of each process has decided already what is worth keeping.
    this.ring.listen(() => {})
  }

  add(row: EventRow): void {
    if (!this.isFirstReport(row.change)) return
    if (this.waiting.length >= waitingMax) this.waiting.shift()
    this.waiting.push({ row, sinceMs: this.nowMs() })
  }

  /** The events that have waited long enough, and all that happened before them, with their ids. */
  take(): ReadonlyArray<EventRow> {
    const untilMs = this.nowMs() - holdMs
    let newestMs = Number.NEGATIVE_INFINITY
    for (const { row, sinceMs } of this.waiting) if (sinceMs <= untilMs) newestMs = Math.max(newestMs, row.atMs)
    const ready = this.waiting.filter(({ row }) => row.atMs <= newestMs)
    if (ready.length === 0) return []
    this.waiting = this.waiting.filter(({ row }) => row.atMs > newestMs)
    return ready.sort((a, b) => a.row.atMs - b.row.atMs).map(({ row }) => ({ ...row, id: this.ring.add(row) }))
  }

  /** Oldest first. */
  all(): ReadonlyArray<EventRow> {
    return this.ring.after(0).map(({ event, id }) => ({ ...event, id }))
  }
}
